// SPDX-License-Identifier: MPL-2.0
// The protobuf encoding of OTLP's log export request and of its responses. The field numbers are those of
// opentelemetry-proto and google.rpc.Status. Pure.

import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { otlpResourceOf, otlpTimeNs, type ShippedLines } from './sink-formats.ts';

/** Encodes log lines as an ExportLogsServiceRequest. */
export function encodeOtlpProtobuf(batch: ShippedLines): Uint8Array {
  const writer = new BinaryWriter();
  const text = (field: number, value: string): unknown =>
    writer.tag(field, WireType.LengthDelimited).string(value);
  const message = (field: number, write: () => unknown): void => {
    writer.tag(field, WireType.LengthDelimited).fork();
    write();
    writer.join();
  };
  const anyValue = (field: number, value: string): void => message(field, () => text(1, value));
  const keyValue = (field: number, key: string, value: string): void =>
    message(field, () => {
      text(1, key);
      anyValue(2, value);
    });
  const resource = (): void => {
    for (const [key, value] of Object.entries(otlpResourceOf(batch))) keyValue(1, key, value);
  };
  const scopeLogs = (): void => {
    for (const [at, line] of batch.lines.entries())
      message(2, () => {
        writer.tag(1, WireType.Bit64).fixed64(otlpTimeNs(batch, at));
        anyValue(5, line);
        keyValue(6, 'log.iostream', batch.labels.stream);
      });
  };
  message(1, () => {
    message(1, resource);
    message(2, scopeLogs);
  });
  return writer.finish();
}

/** Returns a message's integers and byte strings by field number, or undefined if it is malformed. */
function fieldsOf(bytes: number | Uint8Array): Map<number, number | Uint8Array> | undefined {
  if (!(bytes instanceof Uint8Array)) return undefined;
  const fields = new Map<number, number | Uint8Array>();
  try {
    for (const reader = new BinaryReader(bytes); reader.pos < reader.len; ) {
      const [field, type] = reader.tag();
      if (type === WireType.LengthDelimited) fields.set(field, reader.bytes());
      else if (type === WireType.Varint) fields.set(field, Number(reader.int64()));
      else reader.skip(type, field);
    }
    return fields;
  } catch {
    // A proxy in front of the receiver may have sent something else.
    return undefined;
  }
}

const textOf = (value: number | Uint8Array | undefined): string =>
  value instanceof Uint8Array ? Buffer.from(value).toString() : '';

/** Returns how many lines an ExportLogsServiceResponse rejects, and why. Undefined if the body is not such a message. */
export function decodeOtlpPartialSuccess(
  body: Uint8Array,
): { readonly lines: number; readonly reason: string } | undefined {
  const response = fieldsOf(body);
  const partialSuccess = response && fieldsOf(response.get(1) ?? new Uint8Array());
  if (!partialSuccess) return undefined;
  const lines = partialSuccess.get(1);
  return { lines: typeof lines === 'number' ? lines : 0, reason: textOf(partialSuccess.get(2)) };
}

/** Returns the message of the Status with which an OTLP receiver explains a failure. */
export const decodeOtlpStatus = (body: Uint8Array): string => textOf(fieldsOf(body)?.get(2));
