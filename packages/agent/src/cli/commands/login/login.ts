// SPDX-License-Identifier: MPL-2.0

import { type ACLAuthMethodStub, type ACLTokenResponse, routes } from '@serai/api';
import { systemRandom, UsageError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { openBrowser } from '../../output/browser.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { tokenText } from '../acl/show.ts';
import { OidcCallback } from './oidc-callback.ts';

/** Length in bytes of the client nonce, which binds the callback to this login. */
const clientNonceBytes = 32;

/** The callback address if the default is taken, as it is by the web UI of `serai up`. */
const spareCallbackAddress = 'localhost:4250';

/** Logs in through an OIDC provider in the browser and returns the resulting ACL token. */
async function oidcLogin(
  { context, api }: { readonly context: CommandContext; readonly api: Api },
  options: { readonly method: string; readonly callbackAddress: string; readonly isDefault: boolean },
): Promise<ACLTokenResponse> {
  const callback = await OidcCallback.listen(options.callbackAddress).catch((error: unknown) => {
    if (!options.isDefault) throw error;
    context.ui.warn(
      `${options.callbackAddress} is taken, so the callback is http://${spareCallbackAddress}/oidc/callback, which the auth method must allow.`,
    );
    return OidcCallback.listen(spareCallbackAddress);
  });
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

/** The `serai login` command. */
export const command = defineCommand({
  usage: 'login [options]',
  help: `
Logs in with an auth method and returns an ACL token. An OIDC method opens a browser for you to log in with your
identity provider. A JWT method takes a token issued by another system in -login-token.

Set NOMAD_TOKEN to the secret ID that is printed. Without -method, it uses the default auth method, or the only one.`,
  flags: {
    method: { kind: 'text', hint: 'name', help: 'Auth method to log in with.' },
    'login-token': { kind: 'text', hint: 'jwt', help: 'JWT to exchange, for an auth method of type JWT.' },
    'oidc-callback-addr': {
      kind: 'text',
      default: 'localhost:4649',
      hint: 'address',
      help: 'Local address for the OIDC callback. The auth method must allow http://<address>/oidc/callback. If the default is taken, as by the web UI of "serai up", localhost:4250 is used.',
    },
    ...dataFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const api = connect(context, flags);
    const method = await methodOf(api, flags.text('method'));
    const input = flags.text('login-token');
    if (method.Type === 'JWT' && input === '') {
      throw new UsageError(`the auth method ${method.Name} needs a token: -login-token`);
    }
    if (method.Type !== 'JWT' && input !== '')
      throw new UsageError(
        `the auth method ${method.Name} logs in through a browser, and takes no -login-token`,
      );
    const token: ACLTokenResponse = await attempting(
      'Error performing login',
      method.Type === 'JWT'
        ? api.client.value(routes.login.jwt, { body: { AuthMethodName: method.Name, LoginToken: input } })
        : oidcLogin(
            { context, api },
            {
              method: method.Name,
              callbackAddress: flags.text('oidc-callback-addr'),
              isDefault: !flags.has('oidc-callback-addr'),
            },
          ),
    );
    if (await printData(context, flags, { value: token, schema: schemaOf(routes.login.jwt) })) return 0;
    context.ui.output(`Successfully logged in via ${method.Type} and ${method.Name}\n`);
    context.ui.output(tokenText(token, context.ui));
    return 0;
  },
});

async function methodOf({ client }: Api, name: string): Promise<ACLAuthMethodStub> {
  const methods = (await client.value(routes.aclAuthMethods.list, {})) ?? [];
  const names = methods.map(({ Name }) => Name).join(', ') || 'none';
  const fallback = methods.find(({ Default }) => Default) ?? (methods.length === 1 ? methods[0] : undefined);
  const found = name === '' ? fallback : methods.find(({ Name }) => Name === name);
  if (found) return found;
  throw new UsageError(
    name === ''
      ? `Must specify an auth method name, no default found. Available: ${names}`
      : `there is no auth method ${JSON.stringify(name)}. Available: ${names}`,
  );
}
