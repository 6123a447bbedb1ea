# One member in a container. Build it in the installed package, or in a checkout after `npm install`:
#
#   docker build -t faultline .
#   docker run -p 127.0.0.1:2379:2379 -v faultline:/var/lib/faultline faultline

FROM node:26-bookworm-slim AS build
WORKDIR /opt/faultline
COPY package*.json ./
# The script "prepare" needs the compiler, which this stage does not have. Without a lock file, npm would look up
# the development packages although it omits them.
RUN npm pkg delete scripts devDependencies && npm install --omit=dev --ignore-scripts --no-audit --no-fund
COPY dist dist
COPY chaos/package/bin chaos/package/bin
RUN find . -type f \( -name '*.map' -o -name '*.d.ts' \) -delete \
 && chmod -R a+rX . \
 && npm install --global --prefix /opt --ignore-scripts --no-audit --no-fund .

# The member needs glibc 2.34 or later, and neither npm nor a compiler.
FROM debian:bookworm-slim
COPY --from=build /usr/local/bin/node /usr/local/bin/node
# Node needs this library, which the Debian image lacks.
COPY --from=build /usr/lib/*-linux-gnu/libatomic.so.1* /usr/lib/
COPY --from=build /opt/faultline /opt/faultline
COPY --from=build /opt/lib /opt/lib
COPY --from=build /opt/bin /opt/bin
COPY chaos/member/container-entry.sh /opt/
ENV PATH=/opt/bin:$PATH FAULTLINE_CACHE=/var/cache/faultline
RUN chmod a+r /opt/container-entry.sh && install -d -m 700 -o 10001 -g 10001 /var/lib/faultline /var/cache/faultline
USER 10001:10001
# Fills the cache of bytecode, so that a new container and its health check start fast.
RUN faultline-etcd --version && faultline-etcdctl version
# Without --data-dir, the data is in <name>.etcd below this directory.
WORKDIR /var/lib/faultline
VOLUME /var/lib/faultline
EXPOSE 2379 2380
# For another port, TLS or authentication, give the container the ETCDCTL_ variables.
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD faultline-etcdctl endpoint health || exit 1
ENTRYPOINT ["/bin/sh", "/opt/container-entry.sh"]
