// SPDX-License-Identifier: MPL-2.0

import { decode, Project_MarkImages, Project_Release, Project_Run, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { json } from '../response/outcome.ts';
import { prepareJob } from './jobs.ts';

/** HTTP handlers for Compose projects. */
export const projectHandlers: HandlersOf<typeof routes.project> = {
  release: async (call) => {
    const { Job: spec, ...rest } = call.body;
    const { job, write } = await prepareJob(call, spec, {});
    const { Items, Options } = decode(Project_Release.request, rest);
    const reply = await call.services.rpc.call(Project_Release, { ...write, Job: job, Items, Options }, call);
    return json(reply.Operation, { Index: reply.Index });
  },
  markImages: async (call) => {
    const { Job: spec, ...rest } = call.body;
    const { job, write } = spec ? await prepareJob(call, spec, {}) : { job: null, write: call.write() };
    const { Source, Checkout, Services } = decode(Project_MarkImages.request, rest);
    const args = { ...write, JobID: call.params.id, Source, Checkout, Services, Job: job };
    const reply = await call.services.rpc.call(Project_MarkImages, args, call);
    return json(reply, { Index: reply.Index });
  },
  run: async (call) => {
    const { Job: spec, ...rest } = call.body;
    const { job, write } = spec ? await prepareJob(call, spec, {}) : { job: null, write: call.write() };
    const { Run, Items, Spans = null, ClusterValues = null } = decode(Project_Run.request, rest);
    const reply = await call.services.rpc.call(
      Project_Run,
      { ...write, JobID: call.params.id, Run, Job: job, Items, Spans, ClusterValues },
      call,
    );
    return json(reply, { Index: reply.Index });
  },
};
