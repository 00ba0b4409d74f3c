// SPDX-License-Identifier: MPL-2.0
// One region decides about policies, roles, global tokens, ways to log in, namespaces, node pools and quotas
// (`authoritative_region`). Changes of them go there, whichever region is asked; the others take over what it has.

import { ACL_Replicate, make } from '@serai/api';
import { AppError } from '#base';
import { type GlobalAcl, replaceGlobalAcl } from '#state';
import type { CoreContext } from '../../core/context.ts';
import type { AclContext } from '../context.ts';
import { type AskRegion, aclOfNomad } from './nomad-authority.ts';
import { withSealedSecrets } from './replicated-secrets.ts';

type Context = CoreContext & Pick<AclContext, 'keyring' | 'servers'>;

/** Pause after a question that failed. Milliseconds. */
const retryMs = 5_000;

/** Pause between two questions to an authoritative region of Nomad servers. Milliseconds. */
const nomadPollMs = 10_000;

/** For the leader of every other region, as long as it leads. */
export async function followGlobalAcl(context: Context, signal: AbortSignal): Promise<void> {
  const { options, servers, store, writes, keyring, clock, log } = context;
  const { authoritativeRegion: region = '', replicationToken: token } = options.acl;
  if (!options.acl.enabled || region === '' || region === options.region || !token) return;
  const ask: AskRegion = (method, more) => {
    const args = make(method.request, { Region: region, AuthToken: token.reveal(), ...more });
    return servers.callRegion(region, method, args as never, signal);
  };
  let index = 0;
  while (!signal.aborted) {
    try {
      const reply = await globalAclOf(ask, index);
      const acl = withSealedSecrets(reply.acl, { state: store.snapshot(), sealer: keyring });
      const { result: changed } = await writes.write('replicate ACLs', (tx) => replaceGlobalAcl(tx, acl));
      index = reply.index;
      if (changed > 0) log.info('ACLs taken over from the authoritative region', { region, changed });
      if (index === 0) await clock.sleep(nomadPollMs, signal);
    } catch (error) {
      if (signal.aborted) return;
      const reason = AppError.from(error).message;
      log.warn('no ACLs from the authoritative region', { region, reason });
      index = 0;
      await clock.sleep(retryMs, signal);
    }
  }
}

/** Blocks until it is newer than the index. Index 0: of Nomad's servers, which are asked again after a while. */
async function globalAclOf(
  ask: AskRegion,
  index: number,
): Promise<{ readonly acl: Partial<GlobalAcl>; readonly index: number }> {
  try {
    const reply = await ask(ACL_Replicate, { MinQueryIndex: index });
    return { acl: JSON.parse(reply.Acl) as Partial<GlobalAcl>, index: reply.Index };
  } catch (error) {
    if (AppError.from(error).code !== 'unsupported') throw error;
    return { acl: await aclOfNomad(ask), index: 0 };
  }
}
