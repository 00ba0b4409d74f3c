// SPDX-License-Identifier: MPL-2.0
// Sends file chunks as the frames of a streaming RPC: raw bytes, or one JSON object each.

import type { RpcStream } from '#rpc';

/** The contents of one frame in which a client streams an allocation's file or log to an API caller. */
export interface FrameFields {
  readonly data?: Buffer;
  readonly file?: string;
  readonly offset?: number;
  readonly event?: 'file deleted' | 'file truncated';
  /** The `Times` and `Mark` of a `TimedLogFrame`. */
  readonly times?: readonly number[];
  readonly mark?: 'start' | 'cut' | 'end';
}

/** Writes file chunks and heartbeats to a file system stream, as raw bytes or JSON frames. */
export class FrameWriter {
  readonly #stream: Pick<RpcStream, 'send'>;
  readonly #plain: boolean;

  constructor(stream: Pick<RpcStream, 'send'>, plain: boolean) {
    this.#stream = stream;
    this.#plain = plain;
  }

  /** Sends a frame, with backpressure. */
  async write(frame: FrameFields): Promise<void> {
    if (this.#plain) {
      if (frame.data) await this.#stream.send({ Error: null, Payload: frame.data });
      return;
    }
    const json = {
      ...(frame.offset ? { Offset: frame.offset } : {}),
      ...(frame.data ? { Data: frame.data.toString('base64') } : {}),
      ...(frame.file ? { File: frame.file } : {}),
      ...(frame.event ? { FileEvent: frame.event } : {}),
      ...(frame.times ? { Times: frame.times } : {}),
      ...(frame.mark ? { Mark: frame.mark } : {}),
    };
    await this.#stream.send({ Error: null, Payload: Buffer.from(JSON.stringify(json)) });
  }

  /** Sends an empty frame, so that both sides notice a broken connection. */
  async heartbeat(): Promise<void> {
    if (!this.#plain) await this.#stream.send({ Error: null, Payload: Buffer.from('{}') });
  }
}
