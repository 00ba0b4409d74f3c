// SPDX-License-Identifier: MPL-2.0
// Builds the Debian and RPM packages from the same files and scripts.

import { chmodSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { debOf, tarOf } from './archive.ts';
import { type Arch, type Release, run } from './release.ts';
import { packageFile, systemTree } from './tree.ts';

const summary = 'workload orchestrator that speaks Nomad';
const configFiles = ['/etc/serai/agent.hcl', '/etc/serai/service.env'];
const needrestartFile = '/etc/needrestart/conf.d/serai.conf';

export function debianPackage(release: Release, arch: Arch): string {
  const tree = join(release.work, `deb-${arch}`);
  systemTree(release, { to: tree, arch, installed: 'Debian package' });
  const data = tarOf(release, tree);

  const control = `${tree}-control`;
  mkdirSync(control, { mode: 0o755 });
  const name = { x64: 'amd64', arm64: 'arm64' }[arch];
  // Earlier releases recommended lego and restic. As suggestions, "apt autoremove" keeps them.
  writeFileSync(
    join(control, 'control'),
    `Package: serai
Version: ${release.version}
Architecture: ${name}
Maintainer: Serai <packages@serai.invalid>
Installed-Size: ${Math.ceil(data.length / 1024)}
Depends: libc6 (>= 2.28), libstdc++6, libgcc-s1 | libgcc1, passwd
Recommends: runc | crun, iproute2, iptables, conntrack, containernetworking-plugins, nftables, wireguard-tools
Suggests: lego, restic
Section: admin
Priority: optional
Description: ${summary}
 One program that is server, client and command line. It reads Nomad's job
 files and agent configuration, and brings the Node that runs it.
`,
  );
  writeFileSync(join(control, 'conffiles'), `${[...configFiles, needrestartFile].join('\n')}\n`);
  const script = (file: string, when: string, text: string): void => {
    writeFileSync(join(control, file), `#!/bin/sh\nset -e\n[ "$1" = ${when} ] || exit 0\n${text}`);
    chmodSync(join(control, file), 0o755);
  };
  script('postinst', 'configure', packageFile('after-install.sh'));
  script('prerm', 'remove', packageFile('before-remove.sh'));
  script('postrm', 'remove', 'if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi\n');
  const to = join(release.out, `serai_${release.version}_${name}.deb`);
  writeFileSync(to, debOf(release, { control: tarOf(release, control), data }));
  return to;
}

export function rpmPackage(release: Release, arch: Arch): string {
  const tree = join(release.work, `rpm-${arch}`);
  systemTree(release, { to: tree, arch, installed: 'rpm package' });
  const name = { x64: 'x86_64', arm64: 'aarch64' }[arch];
  const top = join(release.work, `rpmbuild-${arch}`);
  mkdirSync(top);
  const spec = join(top, 'serai.spec');
  writeFileSync(spec, specFile(release, tree));
  const macros: Readonly<Record<string, string>> = {
    _topdir: top,
    _buildhost: 'localhost',
    _binary_payload: 'w6.gzdio',
    _build_id_links: 'none',
    __os_install_post: '%{nil}',
    debug_package: '%{nil}',
    use_source_date_epoch_as_buildtime: '1',
    clamp_mtime_to_source_date_epoch: '1',
  };
  const defines = Object.entries(macros).flatMap(([key, value]) => ['--define', `${key} ${value}`]);
  run('rpmbuild', ['-bb', '--target', `${name}-linux`, ...defines, spec], {
    env: { SOURCE_DATE_EPOCH: String(release.epoch) },
  });
  const file = `serai-${release.version}-1.${name}.rpm`;
  renameSync(join(top, 'RPMS', name, file), join(release.out, file));
  return join(release.out, file);
}

/** Returns the RPM spec file. In scripts, % is escaped as %%, because rpm would expand it as a macro. */
const specFile = ({ version }: Release, tree: string): string => `Name: serai
Version: ${version}
Release: 1
Summary: ${summary}
License: MPL-2.0
AutoReqProv: no
Requires: glibc >= 2.28, libstdc++, libgcc, /usr/sbin/useradd
Recommends: runc, iproute, iptables, conntrack-tools, containernetworking-plugins, nftables, wireguard-tools, /usr/bin/lego
%description
One program that is server, client and command line. It reads Nomad's job
files and agent configuration, and brings the Node that runs it.
%install
mkdir -p %{buildroot}
cp -a ${tree}/. %{buildroot}/
find %{buildroot} -newermt @$SOURCE_DATE_EPOCH -exec touch -h -d @$SOURCE_DATE_EPOCH {} +
%files
%defattr(-,root,root,-)
/usr/bin/serai
/usr/lib/serai
/usr/lib/systemd/system/serai*
%config(noreplace) ${needrestartFile}
/usr/share/man/man1/serai.1.gz
/usr/share/bash-completion/completions/serai
/usr/share/zsh/site-functions/_serai
/usr/share/fish/vendor_completions.d/serai.fish
/usr/share/doc/serai
%dir %attr(0750,root,root) /etc/serai
%dir %attr(0711,root,root) /var/lib/serai
${configFiles.map((file) => `%config(noreplace) %attr(0640,root,root) ${file}`).join('\n')}
%posttrans
${packageFile('after-install.sh').replaceAll('%', '%%')}
%preun
[ "$1" = 0 ] || exit 0
${packageFile('before-remove.sh').replaceAll('%', '%%')}
`;
