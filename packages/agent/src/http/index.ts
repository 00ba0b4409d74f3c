// SPDX-License-Identifier: MPL-2.0
// The HTTP API: the listener, a fixed request pipeline (limit, authenticate, audit, decode, handle) and the handlers of
// routes that do more than forward an RPC. Handlers use only RpcCaller and information about the local agent. Must not
// know about the server, client, state or jobspec modules. Everything runs on one event loop.

export type { RateOptions } from './dependencies.ts';
export * from './dependencies.ts';
export type { Dialect, HttpApi, PlainResponse } from './dialects/dialect.ts';
export { HttpServer } from './listener/http-server.ts';
export { consulApi, consulApiWithPage } from './routes/consul/table.ts';
export { nomadApi } from './routes/table.ts';
