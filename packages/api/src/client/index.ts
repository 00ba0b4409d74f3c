// SPDX-License-Identifier: MPL-2.0
// Typed client for the HTTP API. Must not depend on Node or the DOM: callers supply the transport.

export { ApiClient, type ApiClientOptions, type ApiReply, readMeta } from './api-client.ts';
export { ApiError, unlessStatus } from './api-error.ts';
export { type ApiReason, hasApiReason, noClientAllows } from './error-reason.ts';
export { JsonSplitter } from './json-splitter.ts';
export type { CommonOptions, RouteInput } from './request.ts';
export type { ApiRequest, ApiResponse, ApiTransport, CancelSignal } from './transport.ts';
