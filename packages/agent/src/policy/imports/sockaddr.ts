// SPDX-License-Identifier: MPL-2.0

import { BlockList, isIP } from 'node:net';
import type { Caller } from '../value/value.ts';
import { type Import, objectOf, ofTexts } from './define.ts';

interface Network {
  readonly address: string;
  readonly family: 'ipv4' | 'ipv6';
  readonly prefix: number;
}

/** Steps for parsing and comparing one network. */
const networkSteps = 20;

const fields = {
  is_contained: ofTexts('sockaddr.is_contained', [2, 2], (caller, outer = '', inner = '') => {
    const [around, within] = [networkOf(caller, outer), networkOf(caller, inner)];
    return around.family === within.family && around.prefix <= within.prefix && holds(around, within);
  }),
  is_equal: ofTexts('sockaddr.is_equal', [2, 2], (caller, a = '', b = '') => {
    const [one, other] = [networkOf(caller, a), networkOf(caller, b)];
    return one.family === other.family && one.prefix === other.prefix && holds(one, other);
  }),
  is_ipv4: ofTexts('sockaddr.is_ipv4', [1, 1], (_, text = '') => isIP(text.split('/', 1)[0] ?? '') === 4),
  is_ipv6: ofTexts('sockaddr.is_ipv6', [1, 1], (_, text = '') => isIP(text.split('/', 1)[0] ?? '') === 6),
};

export const sockaddr: Import = () => objectOf('sockaddr', fields);

/** An address alone is a network of one. */
function networkOf(caller: Caller, text: string): Network {
  caller.charge(networkSteps);
  const [address = '', prefix] = text.split('/', 2);
  const version = isIP(address);
  const bits = version === 6 ? 128 : 32;
  const length = prefix === undefined ? bits : /^\d{1,3}$/.test(prefix) ? Number(prefix) : bits + 1;
  if (version === 0 || length > bits)
    return caller.fail(`${JSON.stringify(text)} is no address: write 10.0.0.1 or 10.0.0.0/8`);
  return { address, family: version === 6 ? 'ipv6' : 'ipv4', prefix: length };
}

function holds({ address, family, prefix }: Network, other: Network): boolean {
  const list = new BlockList();
  list.addSubnet(address, prefix, family);
  return list.check(other.address, family);
}
