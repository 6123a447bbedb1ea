// The server of store.mjs.
import java.io.*;
import java.net.*;
import java.nio.file.*;

public class Server {
  static String place, moment, mistake, missing;

  static void misbehave() {
    if (mistake.equals("runtime")) missing.length();
    if (mistake.equals("twin")) missing.length();
    if (mistake.equals("raised")) throw new IllegalStateException("the index is behind");
    if (mistake.equals("assertion")) assert missing != null;
    try {
      if (mistake.equals("none")) new DataInputStream(closedConnection().getInputStream()).readInt();
      if (mistake.equals("torn")) new RandomAccessFile("/data/empty", "rw").readInt();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  static Socket closedConnection() throws IOException {
    try (ServerSocket peer = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Socket connection = new Socket(peer.getInetAddress(), peer.getLocalPort());
      peer.accept().close();
      return connection;
    }
  }

  static void reach(String now) {
    if (!moment.equals(now)) return;
    moment = "past";
    if (place.equals("main")) misbehave();
    try {
      if (place.equals("handler")) misbehave();
      if (place.equals("child")) {
        String classes = System.getProperty("java.class.path");
        new ProcessBuilder("java", "-Xint", "-Xmx32m", "-cp", classes, "Server", "", "", "", "alone", now, mistake)
            .inheritIO().start().waitFor();
      }
      if (place.equals("thread")) {
        Thread thread = new Thread(Server::misbehave);
        thread.start();
        thread.join();
      }
    } catch (Exception error) {
      error.printStackTrace(System.out);
    }
  }

  static void serve(Socket connection, Path path) throws IOException {
    byte[] record = connection.getInputStream().readAllBytes();
    try {
      Files.write(path, record, StandardOpenOption.CREATE, StandardOpenOption.APPEND, StandardOpenOption.SYNC);
    } catch (IOException error) {
      reach("fault");
      throw error;
    }
    connection.getOutputStream().write(Files.readString(path).concat(".").getBytes());
  }

  public static void main(String[] words) throws IOException {
    place = words[3];
    moment = words[4];
    mistake = words[5];
    if (place.equals("alone")) misbehave();
    System.out.println("loaded the index");
    Path path = Path.of(words[2]);
    if (Files.exists(path)) reach("start");
    Runtime.getRuntime().addShutdownHook(new Thread(() -> reach("stop")));
    ServerSocket listener = new ServerSocket(Integer.parseInt(words[1]), 64, InetAddress.getByName(words[0]));
    while (true) {
      try (Socket connection = listener.accept()) {
        serve(connection, path);
      } catch (IOException error) {
        error.printStackTrace();
      }
    }
  }
}
