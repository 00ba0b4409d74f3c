// SPDX-License-Identifier: MPL-2.0
// Decides which agents a user event is for.

import type { CatalogService, UserEvent } from '@serai/api';
import type { RE2JS } from 're2js';
import { AppError, compileRe2, regexSize } from '#base';

/** Maximum size in instructions of a Consul user event's node, service or tag filter. Larger ones get a 400. */
const maxEventFilterSize = 1_000;

function compile(pattern: string): RE2JS {
  if (regexSize(pattern) > maxEventFilterSize)
    throw new AppError('invalid', `it has more than ${maxEventFilterSize} instructions`);
  return compileRe2(pattern);
}

/** Returns why a filter of a Consul user event is not a valid regular expression, or undefined if it is. */
export function eventFilterProblem(pattern: string): string | undefined {
  try {
    compile(pattern);
    return undefined;
  } catch (error) {
    return AppError.from(error).message;
  }
}

function matcher(pattern: string): (text: string) => boolean {
  try {
    const regex = compile(pattern);
    return (text) => regex.matcher(text).find();
  } catch {
    // Earlier releases accepted JavaScript's syntax, and delivered every event everywhere.
    return () => true;
  }
}

/** Whether a Consul user event's filters select an agent: its node name, and the ID and a tag of one of its services. */
export function isEventForAgent(
  { NodeFilter, ServiceFilter, TagFilter }: UserEvent,
  node: string,
  services: readonly CatalogService[],
): boolean {
  if (NodeFilter !== '' && !matcher(NodeFilter)(node)) return false;
  if (ServiceFilter === '') return true;
  const isService = matcher(ServiceFilter);
  const isTag = matcher(TagFilter);
  return services.some(({ ID, Tags }) => isService(ID) && (TagFilter === '' || (Tags ?? []).some(isTag)));
}
