// SPDX-License-Identifier: MPL-2.0
// Runs the scripts that change a host as a systemd unit. They finish even if the connection or the command ends.

import { shellQuote } from '#base';
import type { RemoteHost } from './ssh.ts';

/** Time in milliseconds for one upload, installation or start on a machine. After it, the command fails. */
export const changeTimeoutMs = 1_800_000;

/** Only root can read it, and it is in memory, because a script's input may be a token. */
const directory = '/run/serai-machine';
const lock = `${directory}/lock`;

/** A command that succeeds while a detached script runs. */
export const isChangingCommand = `{ [ -e ${lock} ] && ! flock -n ${lock} true; }`;

/** Runs a script after any earlier one, and returns both of its output streams. */
export async function runDetached(host: RemoteHost, script: string, input = ''): Promise<string> {
  // The processes that a script leaves, such as an agent without a service, neither end with it nor keep the lock.
  const properties = ['Type=oneshot', 'User=root', 'KillMode=process', 'EnvironmentFile=-/etc/environment'];
  const body = `cd "$1"; exec <input >output 2>&1; rm input; cd /; unset NOMAD_ADDR NOMAD_TOKEN\n${script}`;

  return await host.run(
    `install -d -m 700 ${directory}
run=$(mktemp -d -p ${directory})
cat >"$run/input"
printf %s ${shellQuote(body)} >"$run/script"
status=0
systemd-run --quiet --collect --description='serai machine' ${properties.map((each) => `-p ${each}`).join(' ')} \
  flock -o ${lock} sh -e "$run/script" "$run" >"$run/systemd" 2>&1 || status=$?
cat "$run/output" 2>/dev/null || cat "$run/systemd"
rm -r "$run"
exit $status`,
    { input, timeoutMs: changeTimeoutMs },
  );
}
