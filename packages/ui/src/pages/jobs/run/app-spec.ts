// SPDX-License-Identifier: MPL-2.0
// Validates the form that deploys an app, and generates its Compose file. Pure.

import { envFileLine } from '@serai/api';

/** The fields of the web UI's form that deploys a container image, as typed. */
export interface AppForm {
  readonly name: string;
  readonly image: string;
  readonly port: string;
  readonly host: string;
  readonly memory: string;
  readonly secretName: string;
  readonly secretValue: string;
  readonly volumePath: string;
}

/** The initial values of the web UI's form that deploys a container image. */
export const emptyAppForm: AppForm = {
  name: '',
  image: '',
  port: '80',
  host: '',
  memory: '256',
  secretName: '',
  secretValue: '',
  volumePath: '',
};

const isWhole = (text: string, least: number, most: number): boolean =>
  /^(0|[1-9]\d*)$/.test(text) && Number(text) >= least && Number(text) <= most;
const isLabel = (text: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(text);

/** Returns the invalid fields of the form that deploys an app. No valid value needs escaping in a Compose file. */
export function invalidAppFields(form: AppForm): (keyof AppForm)[] {
  const isValid: Record<keyof AppForm, boolean> = {
    name: isLabel(form.name) && form.name.length <= 50,
    image: /^\w[\w.:/@-]*$/.test(form.image),
    port: isWhole(form.port, 1, 65_535),
    host: form.host === '' || form.host.toLowerCase().split('.').every(isLabel),
    memory: isWhole(form.memory, 16, 2 ** 24),
    secretName: /^[A-Za-z_]\w*$/.test(form.secretName) || form.secretName + form.secretValue === '',
    secretValue: form.secretValue !== '' || form.secretName === '',
    volumePath: /^\/[\w./-]+$/.test(form.volumePath) || form.volumePath === '',
  };
  return (Object.keys(isValid) as (keyof AppForm)[]).filter((field) => !isValid[field]);
}

/** An app from the web UI's form, with the namespace that it is deployed to. */
export type NamespacedApp = AppForm & { readonly namespace: string };

/** Generates the Compose file for the form that deploys an app. It names the secret, but never holds its value. */
export function appComposeFile({ name, image, port, host, memory, secretName, volumePath }: AppForm): string {
  const route = [
    '    labels:',
    '      traefik.enable: "true"',
    `      traefik.http.routers.${name}.rule: Host(\`${host.toLowerCase()}\`)`,
    `      traefik.http.services.${name}.loadbalancer.server.port: "${port}"`,
  ];
  return [
    `name: "${name}"`,
    'services:',
    '  app:',
    `    image: "${image}"`,
    '    restart: always',
    `    mem_limit: ${memory}m`,
    // Without a host name, a published port is the only way to the app.
    ...(host === '' ? [`    ports: ["${port}"]`] : route),
    ...(secretName === '' ? [] : [`    environment: ["${secretName}=\${${secretName}}"]`]),
    ...(volumePath === '' ? [] : [`    volumes: ["data:${volumePath}"]`, 'volumes:', '  data:']),
    '',
  ].join('\n');
}

/** Generates the `.env` file that holds the secret of the form that deploys an app. */
export const appEnvFile = ({ secretName, secretValue }: AppForm): string =>
  secretName === '' ? '' : envFileLine(secretName, secretValue);
