# SPDX-License-Identifier: MPL-2.0
# A deploy script for Docker Compose, whose command is in $COMPOSE. It prints what each step did, and its exit code.

dc() { $COMPOSE -f stack.yaml --project-name $PROJECT --ansi never "$@"; }
# Runs a step whose output is the program's own.
step() { echo "+ $*" >&2; dc "$@" >&2; echo "$*: exit $?"; }
# Runs a step whose output a script would use.
show() { echo "+ $*" >&2; out=$(dc "$@"); echo "$*: exit $?:" $(echo "$out" | sort); }
# Each start of a service adds a line to a volume, which db serves.
starts() { echo starts: $(busybox wget -qO- http://127.0.0.1:$DB_PORT/starts | sort); }
page() { echo "page: $(busybox wget -qO- http://127.0.0.1:$WEB_PORT/)"; }

export TOKEN=first
echo one >index.html
step config -q
show --profile tools config --services
show ps -q
step build

# Before the first release: a run starts db, and writes to its volume.
echo rows | show run --rm -T web sh -c 'cat >/data/rows; busybox wget -qO- db/rows; echo $TOKEN; exit 3'
show ps --services
step up -d --build --wait --remove-orphans
page
starts
show ls -q
dc ps --format json web | grep -oE '"(Name|Service|State|Health|TargetPort)":[^,}]*' | sort -u

show run --rm -u 1000 -w /etc -e A=b db sh -c 'id -u; pwd; echo $A; busybox wget -qO- db/rows'
dc run --rm -T --no-deps --entrypoint 'busybox cat' tool </bin/busybox | cmp - /bin/busybox
echo "binary data through the service of a profile: exit $?"
echo input | show exec -T -u 1000:7 -e TOKEN=mine -w /app web sh -c 'cat; id -u; id -g; pwd; echo $TOKEN; exit 4'

mkdir -p seed/deep && cp /bin/busybox seed/deep/blob && chmod 640 seed/deep/blob && ln -s deep/blob seed/link
step cp seed db:/data/copy
step cp ./index.html db:/data/copy
step cp index.html db:/etc
step cp db:/data/copy back
step cp db:/data/rows back/renamed
step cp db:/missing back
find back -printf '%p %y %m %l\n' | sort
cmp back/link /bin/busybox && cat back/renamed
show logs --no-log-prefix --tail 1 db
show logs --no-log-prefix --since 1h db
show logs --since 2100-01-01T00:00:00Z

# The second release: a migration with the new image, and then only web, although db has changed too.
export TOKEN=second
echo two >index.html
step pull -q --ignore-buildable web
step build --build-arg MARK=a=b web
show run --rm --no-deps web sh -c 'cat /app/index.html; echo $TOKEN $MARK'
step --dry-run up -d
page
step up web -d --no-deps --build --wait
page
starts

step stop db
show ps -a --format '{{.Service}}={{.State}}'
step exec -T db echo
step start --wait db
step exec -T web sh -c 'echo kept >/mark'
step restart web
show exec -T web sh -c 'cat /mark'
show exec -T db sh -c 'cat /etc/index.html'
step up -d --wait --force-recreate --no-deps web
starts
step stop nothing
show exec -T web sh -c 'echo $MARK'
step down --remove-orphans
show ls -q
step down -v
show run --rm web sh -c 'ls /data'
step down
