# A container image with medoid. In a clone:
#   docker build --file deploy/Dockerfile --tag medoid .
#   docker build --file deploy/Dockerfile --tag medoid --build-arg ENGINE=cuda .
ARG ENGINE=cpu

FROM node:24-bookworm-slim AS build
WORKDIR /medoid
COPY . .
# The install scripts would only download a second Node.js.
# Optional packages must stay, because the binaries of sharp, esbuild and TypeScript are among them.
RUN npm ci --ignore-scripts && npm pack && npm install --global --prefix /opt/medoid ./medoid-*.tgz

FROM node:24-bookworm-slim AS cpu
COPY --from=build /opt/medoid /opt/medoid

# The major version of CUDA must be the one that onnxruntime-node's provider needs. The last command fails if a
# library is missing, except the driver's libcuda.so, which the host supplies.
FROM nvidia/cuda:13.0.2-cudnn-runtime-ubuntu24.04 AS cuda
COPY --from=build /usr/local/bin/node /usr/local/bin/node
COPY --from=build /opt/medoid /opt/medoid
RUN usermod --login node ubuntu && node /opt/medoid/bin/medoid install cuda >/tmp/install.log && cat /tmp/install.log \
    && ! grep -P '^warning: .*\blib(?!cuda\.so)[\w-]+\.so' /tmp/install.log

FROM ${ENGINE}
RUN ln -s /opt/medoid/bin/medoid /usr/local/bin/medoid && mkdir /state && chown node /state
USER node
WORKDIR /state
VOLUME /state
ENV MEDOID_LEDGERS=/state/ledgers
EXPOSE 4001
ENTRYPOINT ["medoid"]
# Goes on with the run in the volume. For a first start, see compose.yaml.
CMD ["up", "--data", "/state/peer"]
