// SPDX-License-Identifier: MPL-2.0
// The CLI side of the OIDC authorization code flow.

import { type ACLTokenResponse, routes } from '@serai/api';
import { systemRandom } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { openBrowser } from '../../output/browser.ts';
import { OidcCallback } from './oidc-callback.ts';

/** Length in bytes of the client nonce, which binds the callback to this login. */
const clientNonceBytes = 32;

/** Logs in through an OIDC provider in the browser and returns the resulting ACL token. */
export async function oidcLogin(
  { context, api }: { readonly context: CommandContext; readonly api: Api },
  options: { readonly method: string; readonly callbackAddress: string },
): Promise<ACLTokenResponse> {
  const callback = await OidcCallback.listen(options.callbackAddress);
  try {
    const common = {
      AuthMethodName: options.method,
      RedirectURI: callback.url,
      ClientNonce: Buffer.from(systemRandom.bytes(clientNonceBytes)).toString('base64url'),
    };
    const { AuthURL } = await api.client.value(routes.login.oidcAuthUrl, { body: common });
    const state = new URL(AuthURL).searchParams.get('state') ?? '';
    context.ui.warn(
      `Complete the login via your OIDC provider. Open this address in a browser:\n\n    ${AuthURL}\n`,
    );
    // Without a terminal, there is probably no user at this machine.
    if (context.ui.interactive) await openBrowser(AuthURL).catch(() => {});
    const back = await callback.wait({ state, signal: context.signal, clock: context.clock });
    const body = { ...common, State: state, Code: back.code, Iss: back.issuer };
    return await api.client.value(routes.login.oidcCompleteAuth, { body });
  } finally {
    callback.close();
  }
}
