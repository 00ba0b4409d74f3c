// SPDX-License-Identifier: MPL-2.0
// What the product may use although the declarations of the oldest supported Node.js lack it.

// Only agents need these options. Node.js 22.18 ignores them, as the installation guide says.
declare module 'http' {
  interface AgentOptions {
    proxyEnv?: NodeJS.ProcessEnv | undefined;
  }
  interface ServerOptions<Request, Response> {
    shouldUpgradeCallback?: ((request: InstanceType<Request>) => boolean) | undefined;
  }
}

// Node.js 22.18 has this property, but does not declare it.
declare module 'tls' {
  interface TLSSocket {
    servername: string | false | null;
  }
}
