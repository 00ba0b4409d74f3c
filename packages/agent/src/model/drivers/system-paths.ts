// SPDX-License-Identifier: MPL-2.0

/** Desktop systems mount disks below /run/media. */
const systemPath =
  /^\/((etc\/(localtime|timezone|machine-id|os-release))?$|(proc|sys|dev|(var\/)?run(?!\/media\b)|lib\/modules)(\/|$))/;

/** Whether the source of a bind mount is a path that every machine has, and that holds no data of a workload. */
export const isSystemPath = (path: string): boolean => systemPath.test(path);

/** Whether a host path only describes a time zone, so that every container may mount it read-only. */
export const isTimeZonePath = (path: string): boolean =>
  /^\/(etc\/(localtime|timezone)|usr\/share\/zoneinfo(\/[\w+-]+)*)$/.test(path);
