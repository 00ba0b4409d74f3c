// SPDX-License-Identifier: MPL-2.0
// sprig's random and cryptographic functions. Random values are stable for an allocation's lifetime; otherwise each
// rendering would change the file and restart the task.

import { createCipheriv, createDecipheriv } from 'node:crypto';
import { encodeBase64, hashSync } from 'bcryptjs';
import { defineFunction, defineStringFunction, intArg, stringArg } from '../values/arguments.ts';
import { fromBase64 } from '../values/base64.ts';
import { bytesOfText, textOfBytes } from '../values/bytes.ts';
import type { FunctionTable, TemplateFunction } from '../values/value.ts';

/** A source of `count` random bytes for sprig's random and cryptographic template functions. */
export type RandomBytes = (count: number) => Uint8Array;

const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const digits = '0123456789';
const ascii = Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i)).join('');

/** Rounds of bcrypt, as a power of two. */
const bcryptCost = 10;
/** Template steps charged for one bcrypt hash, which takes about 50 ms. */
const bcryptSteps = 200_000;

/** Steps per random character, each of which takes an HMAC. */
const stepsPerDraw = 50;

function whole(random: RandomBytes, bound: number): number {
  const bytes = random(6);
  return Number(BigInt(`0x${Buffer.from(bytes).toString('hex')}`) % BigInt(Math.max(1, bound)));
}

function characters(random: RandomBytes, from: string): TemplateFunction {
  const draw = (): string | undefined => from[whole(random, from.length)];
  return {
    ...defineFunction(1, (count) => Array.from({ length: Math.max(0, intArg(count)) }, draw).join('')),
    cost: ([count]) => Math.max(0, intArg(count)) * stepsPerDraw,
  };
}

function uuid(random: RandomBytes): string {
  const bytes = Buffer.from(random(16));
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function shuffled(random: RandomBytes, text: string): string {
  const all = [...text];
  for (let i = all.length - 1; i > 0; i--) {
    const other = whole(random, i + 1);
    [all[i], all[other]] = [all[other] ?? '', all[i] ?? ''];
  }
  return all.join('');
}

/** 32 bytes: cut off, or filled with zeros. */
const aesKey = (password: string): Buffer =>
  Buffer.concat([bytesOfText(password), Buffer.alloc(32)]).subarray(0, 32);

function encrypted(random: RandomBytes, password: string, text: string): string {
  if (text === '') return '';
  const iv = random(16);
  const cipher = createCipheriv('aes-256-cbc', aesKey(password), iv);
  return Buffer.concat([iv, cipher.update(bytesOfText(text)), cipher.final()]).toString('base64');
}

function decrypted(password: string, text: string): string {
  if (text === '') return '';
  const bytes = bytesOfText(fromBase64(text, 'base64'));
  try {
    const cipher = createDecipheriv('aes-256-cbc', aesKey(password), bytes.subarray(0, 16));
    return textOfBytes(Buffer.concat([cipher.update(bytes.subarray(16)), cipher.final()]));
  } catch {
    throw new Error('the text can not be decrypted with this password');
  }
}

/** Returns sprig's random, password hashing and encryption functions, drawing from `random`. */
export function secretFunctions(random: RandomBytes): FunctionTable {
  const bcrypt = (password = ''): string =>
    hashSync(password, `$2a$${bcryptCost}$${encodeBase64([...random(16)], 16)}`);
  return {
    randAlphaNum: characters(random, letters + digits),
    randAlpha: characters(random, letters),
    randNumeric: characters(random, digits),
    randAscii: characters(random, ascii),
    randBytes: {
      ...defineFunction(1, (count) => Buffer.from(random(Math.max(0, intArg(count)))).toString('base64')),
      cost: ([count]) => (Math.max(0, intArg(count)) / 32) * stepsPerDraw,
    },
    randInt: defineFunction(2, (from, to) => intArg(from) + whole(random, intArg(to) - intArg(from))),
    uuidv4: defineFunction(0, () => uuid(random)),
    shuffle: {
      ...defineStringFunction(1, (text = '') => shuffled(random, text)),
      cost: ([text]) => stringArg(text).length * stepsPerDraw,
    },
    bcrypt: { ...defineStringFunction(1, bcrypt), cost: () => bcryptSteps },
    htpasswd: {
      ...defineFunction(2, (user, password) => {
        if (stringArg(user).includes(':')) throw new Error('the user name must not contain a colon');
        return `${stringArg(user)}:${bcrypt(stringArg(password))}`;
      }),
      cost: () => bcryptSteps,
    },
    encryptAES: defineStringFunction(2, (password = '', text = '') => encrypted(random, password, text)),
    decryptAES: defineStringFunction(2, (password = '', text = '') => decrypted(password, text)),
  };
}
