// SPDX-License-Identifier: MPL-2.0
// Uploads the package to a machine, and installs it with apt.

import { shellQuote } from '#base';
import type { Session } from './dependencies.ts';
import { changeTimeoutMs, runDetached } from './detached.ts';
import { baselineFile, buildFile, packageCache } from './facts.ts';
import type { Installation } from './packages.ts';

/** The package that a machine had before its last installation, if that came from the package cache too. */
export const previousPackage = `${packageCache}/previous.deb`;

/** Keeps changed configuration files, and removes no package. Some images skip the recommended ones, such as nftables. */
const aptInstall =
  'patient_apt install -qy --no-remove --install-recommends -o Dpkg::Options::=--force-confold -o Dpkg::Use-Pty=0';

/**
 * Waits up to 15 minutes for unattended upgrades. apt's own timeout covers only one of its three locks.
 * Without a mirror, the old lists may still do.
 */
const prepareApt = `export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 LC_ALL=C.UTF-8
patient_apt() {
  for attempt in $(seq 180); do
    output=$(apt-get "$@" 2>&1) && return
    case $output in *'Could not get lock'*) sleep 5 ;; *) break ;; esac
  done
  echo "$output"
  return 1
}
dpkg --force-confold --configure -a || true
patient_apt update -qq || true`;

/** Defines a command that succeeds if a package file's build is installed. apt also fails for other, broken packages. */
const defineHasBuild = `has_build() {
  [ "$(dpkg-query -W -f '\${db:Status-Status}' serai)" = installed ] &&
    dpkg-deb --fsys-tarfile "$1" | tar -xO .${buildFile} | cmp -s - ${buildFile}
} 2>/dev/null`;

/** Whether a machine has its package already. */
export const isInstalled = ({ facts, package: { checksum } }: Installation): boolean =>
  facts.checksum === checksum;

/** Puts the package into a machine's cache, and checks that it is complete and what its name says. */
export async function upload(session: Session, installation: Installation): Promise<void> {
  const { host, facts, package: wanted } = installation;
  const staged = `${packageCache}/${wanted.checksum}.staged.deb`;
  if (isInstalled(installation) || (await host.run(`ls ${staged} 2>/dev/null || true`)) !== '') return;

  session.report(`uploading Serai ${wanted.version} (${Math.round(wanted.content.length / 1e6)} MB)`, host);
  await host.run(
    `install -d -m 700 ${packageCache}
cd ${packageCache}
rm -f ./*.staged.deb ./*.part
cat >$$.part
echo "${wanted.checksum}  $$.part" | sha256sum --check --quiet
found=$(dpkg-deb -W --showformat '\${Package} \${Version} \${Architecture}' $$.part)
[ "$found" = 'serai ${wanted.version} ${facts.arch}' ] || { echo "the package is misnamed: it contains $found"; exit 1; }
dpkg-deb --fsys-tarfile $$.part >/dev/null
sync $$.part
mv $$.part ${staged}`,
    { input: wanted.content, timeoutMs: changeTimeoutMs },
  );
}

/** Throws if the uploaded release rejects a configuration that the installed one accepts: the agent would not restart. */
export async function checkConfiguration(installation: Installation): Promise<void> {
  const { host, facts, package: wanted } = installation;
  if (isInstalled(installation) || !facts.agent?.configPaths.length) return;
  const { configPaths, dataDir, serverId } = facts.agent;
  // The agent may get these settings from its flags.
  const implied = { data_dir: dataDir, [serverId === '' ? 'client' : 'server']: { enabled: true } };
  const validate = `config validate unpacked/implied.json ${configPaths.map(shellQuote).join(' ')}`;
  await host.run(
    `cd ${packageCache}
trap 'rm -rf unpacked' EXIT
dpkg-deb -x ${wanted.checksum}.staged.deb unpacked
cat >unpacked/implied.json
if serai ${validate} >/dev/null 2>&1 && ! unpacked/usr/lib/serai/serai ${validate}; then
  echo 'Serai ${wanted.version} would not start with this configuration, so nothing was installed. Fix it, and run this command again' >&2
  exit 1
fi`,
    { input: JSON.stringify(implied), timeoutMs: changeTimeoutMs },
  );
}

/** Installs the uploaded package. Its own script restarts a running agent. */
export async function install(session: Session, installation: Installation): Promise<void> {
  if (isInstalled(installation)) return;
  const { host, facts, package: wanted } = installation;
  const staged = `./${wanted.checksum}.staged.deb`;
  // A package that has not passed its checks is not one to go back to.
  const keepPrevious =
    facts.checksum === ''
      ? 'has_build previous.deb || rm -f previous.deb'
      : 'ln -f installed.deb previous.deb';

  session.report(`installing Serai ${wanted.version}`, host);
  await runDetached(
    host,
    `${prepareApt}
${defineHasBuild}
cd ${packageCache}
${facts.baseline ? '' : keepPrevious}
${aptInstall} --reinstall --allow-downgrades -o APT::Sandbox::User=root ${staged} || has_build ${staged}
mv ${staged} installed.deb
echo ${wanted.checksum} >installed.sha256
cp ${buildFile} installed.json`,
  );
}

/** Installs the package that a machine had before its last installation, and restarts its agent. */
export async function reinstallPrevious({ host }: Installation): Promise<void> {
  await runDetached(
    host,
    `${prepareApt}
${defineHasBuild}
cd ${packageCache}
${aptInstall} --reinstall --allow-downgrades -o APT::Sandbox::User=root ./previous.deb || has_build previous.deb
ln -f previous.deb installed.deb
sha256sum <installed.deb | cut -d ' ' -f 1 >installed.sha256
cp ${buildFile} installed.json
rm -f previous.deb ${baselineFile}
systemctl reset-failed serai
systemctl restart serai`,
  );
}

/** With this setting, Docker's daemon restarts without stopping the containers. */
const enableLiveRestore = `mkdir -p /etc/docker
[ -e /etc/docker/daemon.json ] || echo '{ "live-restore": true }' >/etc/docker/daemon.json`;

/** Installs the distribution's Docker, unless the machine has Docker or Podman. */
export async function installDocker(session: Session, { host, facts }: Installation): Promise<void> {
  if (facts.hasContainerEngine) return;
  session.report('installing Docker', host);
  await runDetached(
    host,
    `${prepareApt}\n${enableLiveRestore}\n${aptInstall} docker.io || command -v dockerd\nsystemctl enable --now docker`,
  );
}
