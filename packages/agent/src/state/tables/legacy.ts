// SPDX-License-Identifier: MPL-2.0

import { type Allocation, allocStateField } from '@serai/api';

/** Converts an allocation's history. Releases up to 0.2.0 stored each field's name instead of its number. */
export function withNumberedFields(states: Allocation['AllocStates']): Allocation['AllocStates'] {
  if (!states?.some(({ Field }) => typeof Field !== 'number')) return states;
  return states.map((state) => ({ ...state, Field: allocStateField.clientStatus }));
}
