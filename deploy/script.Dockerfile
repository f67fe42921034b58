# A container image with medoid and a PyTorch script. In a folder with the wheel, requirements.txt and train.py:
#   docker build --file script.Dockerfile --tag member .
# BASE may be any image with pip and glibc 2.28 or later, such as the one in which the script runs today.
ARG BASE=python:3.12-slim
FROM ${BASE}
USER root
# A Python that Debian or Ubuntu manages refuses pip without this (PEP 668). An ARG holds only during the build.
ARG PIP_BREAK_SYSTEM_PACKAGES=1
COPY requirements.txt /app/
RUN python3 -m pip install --no-cache-dir --requirement /app/requirements.txt
COPY medoid-*.whl /wheels/
RUN python3 -m pip install --no-cache-dir --no-index --force-reinstall --find-links /wheels medoid \
    && useradd --uid 10001 --create-home --home-dir /state medoid
# Only code: data and keys stay out of the image.
COPY --chown=medoid *.py /app/
USER medoid
WORKDIR /state
VOLUME /state
ENV MEDOID_LEDGERS=/state/ledgers
EXPOSE 4001
ENTRYPOINT ["medoid"]
# Goes on with the run in the volume. docs/guides/networks-and-services.md has the first start.
CMD ["up", "--data", "/state/peer", "--trainer", "python3 /app/train.py"]
