# The honored keys that the tests' Docker 20.10 or sandbox can't run. They are compared with what Compose would pass on.
services:
  app:
    privileged: true
    healthcheck: { test: "true", start_period: 1m, start_interval: 7s }
    build:
      context: sub
      dockerfile_inline: "FROM base\nRUN echo $$HOME"
      args: { A: "$$b", WORD: null }
      secrets: [variable, { source: file, target: renamed }]
      ssh: [default]
      additional_contexts: { base: "service:base", more: ./sub }
      cache_from: ["type=local,src=cache"]
      cache_to: [type=inline]
      no_cache: true
      no_cache_filter: [first]
      pull: true
      labels: { a: b }
      network: host
      extra_hosts: ["ext:10.9.8.7"]
      shm_size: 8m
      ulimits: { nofile: { soft: 500, hard: 600 } }
  base:
    build: { context: sub, dockerfile: Other }
secrets:
  variable: { environment: WORD }
  file: { file: ./raw.vars }
