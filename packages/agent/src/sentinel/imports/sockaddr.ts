// SPDX-License-Identifier: MPL-2.0

import { isIP } from 'node:net';
import { type Cidr, cidrContains, parseCidr } from '#base';
import type { CallContext } from '../value/value.ts';
import { nativeObject, type PolicyImport, stringFunction } from './define.ts';

/** Steps for parsing and comparing one network. */
const networkSteps = 20;

const fields = {
  is_contained: stringFunction('sockaddr.is_contained', [2, 2], (caller, outer = '', inner = '') => {
    const around = networkOf(caller, outer);
    const within = networkOf(caller, inner);
    return around.prefix <= within.prefix && cidrContains(around, within.address);
  }),
  is_equal: stringFunction('sockaddr.is_equal', [2, 2], (caller, a = '', b = '') => {
    const one = networkOf(caller, a);
    const other = networkOf(caller, b);
    return one.prefix === other.prefix && cidrContains(one, other.address);
  }),
  is_ipv4: stringFunction(
    'sockaddr.is_ipv4',
    [1, 1],
    (_, text = '') => isIP(text.split('/', 1)[0] ?? '') === 4,
  ),
  is_ipv6: stringFunction(
    'sockaddr.is_ipv6',
    [1, 1],
    (_, text = '') => isIP(text.split('/', 1)[0] ?? '') === 6,
  ),
};

/** Sentinel's `sockaddr` import: tests on IP addresses and CIDR networks. */
export const sockaddr: PolicyImport = () => nativeObject('sockaddr', fields);

/** An address alone is a network of one. */
function networkOf(caller: CallContext, text: string): Cidr {
  caller.charge(networkSteps);
  return (
    parseCidr(text, { prefixOptional: true }) ??
    caller.fail(`${JSON.stringify(text)} is not an IP address: write 10.0.0.1 or 10.0.0.0/8`)
  );
}
