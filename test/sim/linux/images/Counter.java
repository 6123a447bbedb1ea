import com.sun.net.httpserver.HttpServer;
import java.io.FileOutputStream;
import java.net.InetSocketAddress;

/** Answers with the number of earlier requests, which it keeps in a file without a sync. */
public class Counter {
  public static void main(String[] arguments) throws Exception {
    HttpServer server = HttpServer.create(new InetSocketAddress(8000), 0);
    server.createContext("/", exchange -> {
      try (exchange; FileOutputStream file = new FileOutputStream("/count", true)) {
        byte[] count = Long.toString(file.getChannel().size()).getBytes();
        file.write('x');
        exchange.sendResponseHeaders(200, count.length);
        exchange.getResponseBody().write(count);
      }
    });
    server.start();
  }
}
