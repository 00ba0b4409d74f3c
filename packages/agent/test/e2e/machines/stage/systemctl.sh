#!/bin/sh
# A stand-in for systemctl on test machines, which have no systemd. It runs the installed serai.service as systemd would:
# User, Environment, EnvironmentFile and ExecStart of the unit and its drop-ins.
set -e
setting() {
  cat /usr/lib/systemd/system/serai.service /etc/systemd/system/serai.service.d/*.conf 2>/dev/null | sed -n "s/^$1=//p" | tail -n 1
}
stop() {
  pid=$(cat /run/serai-service.pid)
  kill "$pid"
  while grep -qs '^State:.[^Z]' "/proc/$pid/status"; do sleep 0.1; done
}
start() {
  user=$(setting User)
  eval "export $(setting Environment)"
  . "$(setting EnvironmentFile | sed 's/^-//')"
  HOME=$(getent passwd "$user" | cut -d: -f6)
  cd /
  : >/run/serai-service.log
  eval "setpriv --reuid $user --regid $user --init-groups $(setting ExecStart) >>/run/serai-service.log 2>&1 </dev/null &"
  echo $! >/run/serai-service.pid
  until grep -q 'agent started' /run/serai-service.log; do
    grep -qs '^State:.[^Z]' "/proc/$!/status" || { cat /run/serai-service.log >&2; exit 1; }
    sleep 0.1
  done
}
case "$*" in
  'enable --now serai' | 'start serai') start ;;
  'stop serai') stop ;;
  'restart serai') stop && start ;;
  daemon-reload) ;;
  *) echo "not simulated: systemctl $*" >&2; exit 1 ;;
esac
