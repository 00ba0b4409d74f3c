# Has every honored key. Each container prints what it observes, and then "end".
version: "3.9"
name: keys
include: [{ path: included.yaml, env_file: quoted.vars, project_directory: sub }]
x-base: &base
  image: serai/test:1
  init: true
services:
  process:
    <<: *base
    extends: { file: base.yaml, service: base }
    labels: { probe: process }
    label_file: quoted.vars
    entrypoint: [sh, -c]
    command:
      - |
        id; pwd; busybox hostname; echo "$$A|$$QUOTED|$$RAW|$$BASE"; grep -c 10.9.8.7 /etc/hosts
        busybox stat -c '%n %a' /short /long; grep -o '/long .*size=[0-9k]*' /proc/mounts | grep -o 'size.*'
        grep CapBnd /proc/self/status; echo end; sleep 999
    environment: { A: 'a "b" #c $${HOME}' }
    env_file: [quoted.vars, { path: raw.vars, format: raw }, { path: missing.vars, required: false }]
    working_dir: /tmp
    user: "1000:50"
    group_add: ["60"]
    tty: true
    stdin_open: true
    read_only: true
    hostname: mq1
    extra_hosts: ["ext:10.9.8.7"]
    stop_signal: SIGUSR1
    stop_grace_period: 3s
    shm_size: 8m
    ulimits: { nofile: { soft: 500, hard: 600 } }
    cpuset: "0"
    oom_score_adj: 900
    cap_drop: [ALL]
    cap_add: [CHOWN]
    security_opt: ["no-new-privileges:false"]
    sysctls: { kernel.msgmax: 9000 }
    tmpfs: ["/short:mode=750"]
    volumes: [{ type: tmpfs, target: /long, tmpfs: { size: 1m, mode: 0o770 } }]
    mem_limit: 64m
    mem_reservation: 32m
    cpus: 0.5
    pids_limit: 99
    logging: { driver: local, options: { max-size: 1m } }
    platform: linux
    pull_policy: missing
    restart: on-failure:3
    healthcheck: { disable: true }
    attach: false
  host:
    <<: *base
    labels: { probe: host }
    command: sh -c "busybox sort /etc/resolv.conf | grep '^[a-z]'; ls /node; grep -o ' /memory tmpfs' /proc/mounts; cat /outside/file; echo end; sleep 999"
    network_mode: host
    pid: host
    ipc: host
    uts: host
    cgroup: host
    userns_mode: host
    runtime: runc
    dns: [127.0.0.53]
    dns_search: [example.test]
    dns_opt: ["timeout:1"]
    devices: [{ source: /dev/null, target: /dev/nothing, permissions: rw }]
    volumes:
      - {
          type: bind,
          source: "${OF_NODE}",
          target: /node,
          read_only: true,
          bind: { propagation: private, create_host_path: false },
        }
      - { type: bind, source: "${OF_NODE}", target: /node-labeled, bind: { selinux: z } }
      - memory:/memory
      - outside:/outside:ro
  files:
    build: { context: sub, dockerfile: Other, args: { WORD: built }, target: first }
    init: true
    labels: { probe: files }
    user: "1000"
    command:
      - sh
      - -c
      - |
        for file in /built /media/row /run/secrets/* /config-* /private /rw/file /one; do busybox stat -c '%n %u:%g %a' $$file; busybox md5sum $$file; done
        for file in /private /rw/file /rw/new /one; do (echo >>$$file) 2>/dev/null && echo $$file is writable; done
        echo end; sleep 999
    volumes:
      - { type: bind, source: ./private, target: /private, read_only: true, consistency: cached }
      - ./rw:/rw
      - ./one:/one
      - media:/media:ro
    secrets: [binary]
    configs: [{ source: file, target: /config-file }]
    depends_on: { migrate: { condition: service_completed_successfully } }
  migrate:
    <<: *base
    command: sh -c "sleep 1; echo row >/media/row"
    volumes: [media:/media]
  server:
    <<: *base
    labels: { probe: server }
    container_name: named
    # With "user", Docker 20.10 would give these files to that user instead.
    secrets: [{ source: variable, target: /given-secret, uid: "1000", gid: "7", mode: 0o440 }]
    configs:
      - { source: content, target: /given-content, uid: "1000", gid: "8", mode: 0o400 }
      - { source: variable, target: /given-variable, mode: 0o444 }
    command: sh -c "busybox stat -c '%n %u:%g %a' /given-*; grep . /given-*; echo served >/tmp/index.html; echo end; exec busybox httpd -f -h /tmp"
    networks: { default: null, back: { aliases: [cache] }, outside: null }
    expose: [80]
    ports:
      [{ name: web, target: 80, published: "8080", host_ip: 127.0.0.1, protocol: tcp, app_protocol: http }]
    healthcheck:
      { test: [CMD, cat, /tmp/index.html], interval: 1s, timeout: 9s, retries: 30, start_period: 2s }
    deploy:
      restart_policy: { condition: on-failure, max_attempts: 4 }
      resources: { limits: { cpus: "0.7", memory: 48m, pids: 88 }, reservations: { memory: 16m } }
  client:
    <<: *base
    labels: { probe: client }
    command: sh -c "for name in server named cache linked server.renamed server.outer; do until busybox wget -qO- $$name 2>/dev/null; do sleep 1; done; done; echo end; sleep 999"
    networks: [back, outside]
    links: ["server:linked"]
    depends_on:
      server: { condition: service_healthy, restart: true }
      unselected: { condition: service_healthy, required: false }
  hooked:
    <<: *base
    labels: { probe: hooked }
    command: sleep 999
    environment: { A: service, B: service }
    cpu_shares: 512
    cpu_quota: 40000
    cpu_period: 50000
    post_start:
      - command: sh -c "echo $$(id -u) $$PWD $$A $$B ${WORD} '$${A}' >/dev/shm/seen"
        user: "1000"
        working_dir: /tmp
        environment: { A: "hook ${WORD}" }
      - command: [sh, -c, "(cat /dev/shm/seen; echo $$A $$C) >/proc/1/fd/1"]
        privileged: false # The tests' sandbox can't grant all capabilities.
        environment: [C=added]
    pre_stop:
      - command: sh -c "echo $$(id -u) $$PWD $$A >/dev/shm/last"
        user: "1001"
        working_dir: /bin
        environment: { A: last }
      - { command: sh -c "(cat /dev/shm/last; echo end) >/proc/1/fd/1", privileged: false }
  unscaled: { <<: *base, labels: { probe: unscaled }, scale: 0 }
  unreplicated: { <<: *base, labels: { probe: unreplicated }, deploy: { replicas: 0 } }
  unselected: { <<: *base, labels: { probe: unselected }, profiles: [debug] }
networks:
  back: { name: renamed, internal: true }
  outside: { external: { name: outer } }
volumes:
  media: { name: keys-media }
  memory: { driver: local, driver_opts: { type: tmpfs, device: tmpfs } }
  outside: { external: { name: outer } }
secrets:
  binary: { file: ./private }
  variable: { environment: WORD }
configs:
  file: { file: ./private }
  content: { content: "{{ x }}" }
  variable: { environment: WORD }
