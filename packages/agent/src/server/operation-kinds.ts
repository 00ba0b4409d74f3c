// SPDX-License-Identifier: MPL-2.0
// All kinds of operation, in one list.

import type { ServerContext } from './context.ts';
import type { OperationKind } from './operations/kind.ts';

/** The kinds of operation that a leader carries out. Each needs a case in `test/conformance/operations`. */
export const operationKinds: readonly OperationKind<ServerContext>[] = [];
