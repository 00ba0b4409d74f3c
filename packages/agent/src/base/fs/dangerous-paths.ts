// SPDX-License-Identifier: MPL-2.0
// The one list of host paths that are dangerous to mount into a task. It feeds audits and warnings, and rejects nothing.
// Paths are absolute and have no final slash, so the root directory is ''. Pure.

/** Directories that give control of a machine to whoever can write there. */
const systemDirectory =
  /^\/(dev|home|opt|usr|usr\/local|var\/spool)$|^\/(boot|proc|sys|(usr\/(local\/)?)?(s?bin|lib(32|64|exec)?)|opt\/cni|var\/spool\/cron)(\/|$)/;
/** The parts of /etc that decide what runs as root, and who may log in. */
const systemConfiguration =
  /^\/etc\/((cron|sudoers|serai|ld\.so)[^/]*|systemd|init\.d|profile(\.d)?|pam\.d|security|udev|apt|passwd|group|docker|cni)(\/|$)/;
/** Users' directories with credentials, or with the socket of a rootless container runtime. */
const privateDirectory =
  /^\/root$|\/(\.ssh|containerd|\.config\/serai)(\/|$)|\/\.config$|^(\/var)?\/run\/user(\/\d+)?(\/(docker|podman))?$/;
/** Paths with credentials, sockets of container runtimes or the data of all containers. Reading them is enough. */
const privatePaths = [
  ...['shadow', 'ssh', 'serai.d', 'serai'].map((name) => `/etc/${name}`),
  ...['docker', 'containers', 'containerd', 'serai'].map((name) => `/var/lib/${name}`),
  ...['docker.sock', 'docker', 'containerd', 'podman'].flatMap((name) => [
    `/run/${name}`,
    `/var/run/${name}`,
  ]),
];

const overlaps = (a: string, b: string): boolean =>
  `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);

/** Whether a text names the socket of a container runtime, which a read-only mount does not restrict. */
export const namesRuntimeSocket = (text: string): boolean =>
  /(docker|containerd|podman|crio)\.sock/.test(text);

/** Whether a task that can write to a host path controls the machine. */
export const controlsHost = (path: string): boolean =>
  systemDirectory.test(path) || systemConfiguration.test(path);

/** Returns what a task gains by reading a host path, or undefined if that is harmless. */
export function exposureOfPath(path: string, dataDir: string | undefined): string | undefined {
  if (namesRuntimeSocket(path)) return 'which controls the container runtime';
  if (dataDir && overlaps(path, dataDir)) return "which exposes the agent's data directory";
  if (/^\/proc($|\/\d+(\/|$))/.test(path)) return 'which exposes the environment and files of other tasks';

  const exposed = privateDirectory.test(path) ? path : privatePaths.find((each) => overlaps(path, each));
  return exposed ? `which exposes ${exposed}` : undefined;
}
