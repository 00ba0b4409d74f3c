// SPDX-License-Identifier: MPL-2.0
// The protobuf encoding of OTLP's log export request and of its responses. The field numbers are those of
// opentelemetry-proto and google.rpc.Status. Pure.

import { type ProtoField, ProtoWriter, protoFields } from '#grpc';
import { otlpResourceOf, type ShippedLines } from './sink-formats.ts';

/** Encodes log lines as an ExportLogsServiceRequest. */
export function encodeOtlpProtobuf(batch: ShippedLines): Uint8Array {
  const writer = new ProtoWriter();
  const anyValue = (field: number, value: string): void =>
    writer.message(field, () => writer.bytes(1, value));
  const keyValue = (field: number, key: string, value: string): void =>
    writer.message(field, () => {
      writer.bytes(1, key);
      anyValue(2, value);
    });
  const resource = (): void => {
    for (const [key, value] of Object.entries(otlpResourceOf(batch))) keyValue(1, key, value);
  };
  const scopeLogs = (): void => {
    for (const { stream, timeUs, text } of batch.lines)
      writer.message(2, () => {
        writer.fixed64(1, BigInt(timeUs) * 1_000n);
        anyValue(5, text);
        keyValue(6, 'log.iostream', stream);
      });
  };
  writer.message(1, () => {
    writer.message(1, resource);
    writer.message(2, scopeLogs);
  });
  return writer.finish();
}

/** Returns a message's integers and byte strings by field number, or undefined if it is malformed. */
function fieldsOf(bytes: Buffer = Buffer.alloc(0)): Map<number, ProtoField> | undefined {
  try {
    return new Map(protoFields(bytes).map((field) => [field.number, field]));
  } catch {
    // A proxy in front of the receiver may have sent something else.
    return undefined;
  }
}

const textOf = (field: ProtoField | undefined): string => field?.bytes.toString() ?? '';

/** Returns how many lines an ExportLogsServiceResponse rejects, and why. Undefined if the body is not such a message. */
export function decodeOtlpPartialSuccess(
  body: Buffer,
): { readonly lines: number; readonly reason: string } | undefined {
  const response = fieldsOf(body);
  const partialSuccess = response && fieldsOf(response.get(1)?.bytes);
  if (!partialSuccess || response.get(1)?.value) return undefined;
  const lines = Number(BigInt.asIntN(64, partialSuccess.get(1)?.value ?? 0n));
  return { lines, reason: textOf(partialSuccess.get(2)) };
}

/** Returns the message of the Status with which an OTLP receiver explains a failure. */
export const decodeOtlpStatus = (body: Buffer): string => textOf(fieldsOf(body)?.get(2));
