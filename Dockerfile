# A whole mesh in one container: `cotal up --foreground` starts broker, manager and delivery daemon,
# starts again what ends, and ends with the daemon's exit code when that does not help.
ARG NODE_IMAGE=node:26-bookworm-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /src
COPY . .
RUN node scripts/bootstrap.mjs && node scripts/image-files.mjs /out

FROM ${NODE_IMAGE}
COPY --from=build /out /opt/cotal
COPY deploy/container.sh /opt/cotal/container.sh
RUN printf '#!/bin/sh\nexec node /opt/cotal/main.js "$@"\n' > /usr/local/bin/cotal \
 && chmod 755 /usr/local/bin/cotal \
 && install -d -o node -g node -m 700 /mesh
ENV NODE_ENV=production NATS_SERVER_BIN=/opt/cotal/nats-server
USER node
WORKDIR /mesh
VOLUME /mesh
EXPOSE 4222
HEALTHCHECK --interval=15s --timeout=10s --start-period=60s CMD ["cotal", "status", "--quiet"]
ENTRYPOINT ["/opt/cotal/container.sh"]
CMD ["up", "--foreground", "--wait", "--listen", "0.0.0.0", "--port", "4222"]
