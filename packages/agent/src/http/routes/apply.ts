// SPDX-License-Identifier: MPL-2.0
import { Apply_Run, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { json } from '../response/outcome.ts';

/** HTTP handlers for declarative configuration. */
export const applyHandlers: HandlersOf<typeof routes.apply> = {
  run: async (call) => {
    const reply = await call.services.rpc.call(
      Apply_Run,
      { ...call.write(), Apply: call.body, Commit: '' },
      call,
    );
    return json(reply.Result, reply);
  },
};
