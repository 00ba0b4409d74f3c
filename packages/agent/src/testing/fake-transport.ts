// SPDX-License-Identifier: MPL-2.0
// A fake transport for the API client.

import type { ApiRequest, ApiResponse, ApiTransport } from '@serai/api';

/** A stubbed HTTP response for `FakeTransport`. */
export interface FakeHttpResponse {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** A string is sent as is, and anything else as JSON. */
  readonly body?: unknown;
}

/** An API transport that records requests and returns stubbed responses. */
export class FakeTransport {
  readonly requests: ApiRequest[] = [];
  readonly #answers = new Map<string, (request: ApiRequest) => FakeHttpResponse>();

  /** Stubs a request such as `GET /v1/jobs`, ignoring its query. Requests without a stub get a 404. */
  on(line: string, answer: FakeHttpResponse | ((request: ApiRequest) => FakeHttpResponse)): this {
    this.#answers.set(line, typeof answer === 'function' ? answer : () => answer);
    return this;
  }

  /** The transport function, already bound. */
  readonly send: ApiTransport = async (request) => {
    this.requests.push(request);
    const answer = this.#answers.get(`${request.method} ${request.path.split('?', 1)[0]}`);
    return response(answer?.(request) ?? { status: 404, body: 'not found' });
  };
}

function response(answer: FakeHttpResponse): ApiResponse {
  const { status = 200, headers = {}, body = '' } = answer;
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return {
    status,
    headers,
    text: async () => text,
    chunks: async function* () {
      if (text !== '') yield Buffer.from(text);
    },
    textChunks: async function* () {
      if (text !== '') yield text;
    },
    close: () => {},
  };
}
