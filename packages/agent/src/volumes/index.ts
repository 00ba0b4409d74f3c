// SPDX-License-Identifier: MPL-2.0
// Volumes: the Container Storage Interface (CSI) client, a node's CSI plugins and mounts, static and dynamic host
// volumes, and volume status. Must not know about endpoints, task runners or hooks.

export * from './csi/capability.ts';
export { CsiMounts, type CsiMountsDependencies } from './csi/csi-mounts.ts';
export { CsiPlugins, type CsiPluginsDependencies } from './csi/csi-plugins.ts';
export * from './csi/messages.ts';
export { CsiMountStore } from './csi/mount-store.ts';
export * from './csi/plugin-client.ts';
export * from './csi/plugin-info.ts';
export { csiPlugins } from './csi/plugin-status.ts';
export { DynamicHostVolumes, readDynamicVolumes } from './host/dynamic-volumes.ts';
export {
  type AdvertisedHostVolumes,
  type HostVolumeOptions,
  HostVolumes,
  type HostVolumesDependencies,
  volumePeriodMs,
} from './host/host-volumes.ts';
export * from './host/seed-record.ts';
export { HostVolumePlugins } from './host/volume-plugins.ts';
export { withHostVolumeState } from './host/volume-state.ts';
