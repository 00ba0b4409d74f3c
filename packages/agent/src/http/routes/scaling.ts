// SPDX-License-Identifier: MPL-2.0
import { Job_Scale, type routes } from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
import { json } from '../response/outcome.ts';

/** HTTP handler for scaling a job. */
export const scalingHandlers: HandlersOf<typeof routes.scaling> = {
  scaleJob: async (call) => {
    const { Target, ...scaling } = call.body;
    const job = Target?.['Job'] ?? '';
    if (job !== '' && job !== call.params.id)
      throw new AppError('invalid', 'job ID in payload did not match URL');
    const args = { ...call.write(), ...scaling, Target, JobID: call.params.id };
    const reply = await call.services.rpc.call(Job_Scale, args, call);
    return json(reply, { Index: reply.Index });
  },
};
