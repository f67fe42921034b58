# A container image with medoid. In a clone: docker build --file deploy/Dockerfile --tag medoid .
FROM node:24-bookworm-slim AS build
WORKDIR /medoid
COPY . .
# Install scripts only download a second Node.js and libraries for CUDA, which this image does not have.
# Optional packages must stay, because the binaries of sharp, esbuild and TypeScript are among them.
RUN npm ci --ignore-scripts && node scripts/build.js && npm prune --omit=dev --ignore-scripts \
    && rm -rf node_modules/@tensorflow/tfjs-node-gpu \
    && mkdir /package && mv bin dist python node_modules package.json LICENSE /package

FROM node:24-bookworm-slim
COPY --from=build /package /opt/medoid
RUN chmod +x /opt/medoid/bin/medoid.js && ln -s /opt/medoid/bin/medoid.js /usr/local/bin/medoid \
    && mkdir /state && chown node /state
USER node
WORKDIR /state
VOLUME /state
ENV MEDOID_LEDGERS=/state/ledgers
EXPOSE 4001
ENTRYPOINT ["medoid"]
# Goes on with the run in the volume. For a first start, see compose.yaml.
CMD ["up", "--data", "/state/peer"]
