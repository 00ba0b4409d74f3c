// SPDX-License-Identifier: MPL-2.0
// A systemd unit for the agent of a data directory.

import type { DataDirLayout } from './layout.ts';

/** Generates a systemd unit for the agent of a data directory. `program` is the absolute path of serai. */
export function systemdUnit(layout: DataDirLayout, program: string): string {
  return `# serai ... -systemd > /etc/systemd/system/serai.service
# systemctl daemon-reload && systemctl enable --now serai
[Unit]
Description=Serai agent (${layout.dataDir})
Wants=network-online.target
After=network-online.target docker.service

[Service]
ExecStart=${quoted(program)} up -foreground ${quoted(`-data-dir=${layout.dataDir}`)}
ExecReload=/bin/kill -HUP $MAINPID
# Tasks outlive the agent: only the agent is stopped, and it reattaches to them when it starts again.
KillMode=process
KillSignal=SIGTERM
TimeoutStopSec=90
Restart=on-failure
RestartSec=2
LimitNOFILE=1048576
TasksMax=infinity
OOMScoreAdjust=-500

[Install]
WantedBy=multi-user.target
`;
}

/** systemd's own quoting: `%` begins a specifier, `$` a variable. */
function quoted(word: string): string {
  const text = word.replaceAll('%', '%%').replaceAll('$', '$$$$');
  return /^[\w@%+=:,./$-]+$/.test(text) ? text : `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
}
