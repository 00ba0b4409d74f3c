// SPDX-License-Identifier: MPL-2.0
// Reads an image's `HEALTHCHECK`, and the daemon's verdict on it. Pure.

import type { HealthcheckVerdict, ImageHealthcheck } from '../../contract.ts';
import type { ContainerState, ImageInspect } from '../engine/objects.ts';

/** Returns the health check of an image with this configuration. */
export function imageHealthcheckOf(config: ImageInspect['Config']): ImageHealthcheck {
  const { Test, ...timing } = config?.Healthcheck ?? {};
  const [kind, ...words] = Test ?? [];
  const shell = config?.Shell?.length ? config.Shell : ['/bin/sh', '-c'];
  return { command: kind === 'CMD' ? words : kind === 'CMD-SHELL' ? [...shell, ...words] : [], timing };
}

/** Returns the daemon's verdict on a container, if it runs a health check and has reached one. */
export function daemonVerdictOf({ Health }: ContainerState): HealthcheckVerdict | undefined {
  if (Health?.Status !== 'healthy' && Health?.Status !== 'unhealthy') return undefined;
  return { status: Health.Status, output: Health.Log?.at(-1)?.Output ?? '' };
}
