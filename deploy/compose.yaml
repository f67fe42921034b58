# Four peers that train together on one machine: docker compose --file deploy/compose.yaml up --build
# In earnest, each member runs one container with its own data on its own machine.
name: medoid

x-peer: &peer
  image: medoid
  pull_policy: never
  init: true
  restart: on-failure:10
  stop_grace_period: 630s

services:
  # Writes the swarm file, the founder's key and the founder's address, once.
  init:
    <<: *peer
    build: { context: .., dockerfile: deploy/Dockerfile }
    restart: "no"
    volumes: ["founder:/state", "swarm:/swarm"]
    user: root
    entrypoint: ["sh", "-euc"]
    command:
      - |
        test -f /swarm/address || {
          medoid init /swarm/swarm.yaml --data /state/peer > /tmp/init
          awk '$$1 == "founder" { print "/dns4/founder/tcp/4001/p2p/" $$2 }' /tmp/init > /swarm/address
          chown -R node /state /swarm
        }

  # No port is published, so only the containers of this file can join.
  founder:
    <<: *peer
    depends_on: { init: { condition: service_completed_successfully } }
    volumes: ["founder:/state", "swarm:/swarm:ro"]
    command:
      ["up", "--swarm", "/swarm/swarm.yaml", "--data", "/state/peer", "--listen", "/ip4/0.0.0.0/tcp/4001", "--announce", "/dns4/founder/tcp/4001", "--admit-anyone"]

  peer:
    <<: *peer
    depends_on: { init: { condition: service_completed_successfully } }
    deploy: { replicas: 3 }
    volumes: ["swarm:/swarm:ro"]
    entrypoint: ["sh", "-euc"]
    command: ['exec medoid up --join "$$(cat /swarm/address)" --data /state/peer --listen /ip4/0.0.0.0/tcp/4001']

volumes:
  founder:
  swarm:
