// SPDX-License-Identifier: MPL-2.0

import { AppError } from '#base';

/** Whether a request got no response, as opposed to a refusal. Only then may a task restart with what it last had. */
export const isUnreachable = (error: unknown): boolean =>
  ['unavailable', 'timeout'].includes(AppError.from(error).code);
