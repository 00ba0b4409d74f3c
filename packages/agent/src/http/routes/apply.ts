// SPDX-License-Identifier: MPL-2.0
import {
  Apply_Run,
  GitSource_Delete,
  GitSource_Get,
  GitSource_List,
  GitSource_Put,
  GitSource_Sync,
  type routes,
} from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { empty, json } from '../response/outcome.ts';
import { found } from './found.ts';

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

/** HTTP handlers for Git sources. */
export const gitSourceHandlers: HandlersOf<typeof routes.gitSources> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(GitSource_List, call.read(), call);
    return json(reply.Sources ?? [], reply);
  },
  get: async (call) => {
    const reply = await call.services.rpc.call(
      GitSource_Get,
      { ...call.read(), Name: call.params.name },
      call,
    );
    return found(reply.Source, reply, 'Git source not found');
  },
  put: async (call) =>
    empty(
      await call.services.rpc.call(
        GitSource_Put,
        { ...call.write(), Name: call.params.name, Source: call.body },
        call,
      ),
    ),
  delete: async (call) =>
    empty(await call.services.rpc.call(GitSource_Delete, { ...call.write(), Name: call.params.name }, call)),
  sync: async (call) => {
    const reply = await call.services.rpc.call(
      GitSource_Sync,
      { ...call.write(), Name: call.params.name },
      call,
    );
    return json(reply.Source, reply);
  },
};
