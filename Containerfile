# The broker as an image: built from this tree, run as a user without rights, with its data in a volume.
#
#   docker build -f Containerfile -t streambus .
#
# It listens on all addresses of the container and brings neither certificates nor tokens, so it ends at once and says
# what to pass; docs/operating/operations.md shows it, docker-compose.yml is an example for one machine.
ARG NODE_IMAGE=docker.io/library/node:26-bookworm-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
COPY tools/bundler/package.json tools/bundler/
RUN npm ci --ignore-scripts --workspace tools/bundler --include=dev
COPY . .
RUN node tools/build.mjs dist

FROM ${NODE_IMAGE} AS packages
WORKDIR /packages
COPY package.json package-lock.json .npmrc ./
# uWebSockets.js has no binary for this Node.js: the broker then takes ws, and 110 MB less are in the image.
RUN npm ci --ignore-scripts --omit=dev --workspaces=false && rm -rf node_modules/uWebSockets.js

FROM ${NODE_IMAGE}
WORKDIR /opt/streambus
COPY --from=packages /packages/node_modules node_modules
COPY --from=build /build/dist dist
COPY --from=build /build/bin bin
COPY --from=build /build/docs docs
COPY --from=build /build/package.json /build/LICENSE /build/NOTICE /build/README.md ./
COPY --from=build /build/deploy/container/health.mjs health.mjs
# Any other user id is in the group 0, under Docker's --user as on OpenShift.
RUN install -d -o 10001 -g 0 -m 0770 /var/lib/streambus && ln -s /opt/streambus/bin/streambus.js /usr/bin/streambus
ENV NODE_ENV=production MALLOC_ARENA_MAX=4 STREAMBUS_HOST=:: STREAMBUS_DATA_FOLDER=/var/lib/streambus
USER 10001:10001
VOLUME /var/lib/streambus
EXPOSE 9400
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=120s --retries=3 CMD ["node", "/opt/streambus/health.mjs"]
ENTRYPOINT ["node", "/opt/streambus/bin/streambus.js"]
CMD ["broker"]
