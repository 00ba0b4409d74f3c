// SPDX-License-Identifier: MPL-2.0
// UI strings of the form that deploys an app, and of the Compose conversion in the job editor.

import { pageTitles } from './pages.ts';

/** UI strings of the form that generates and releases a Compose file for a container image. */
export const firstAppStrings = {
  title: pageTitles.newApp,
  intro:
    'Runs a container image as an app. To change it later, save the Compose file, and run “serai compose up”.',
  name: 'Name',
  image: 'Image',
  port: 'Port',
  portHint: 'The port that the app listens on in its container.',
  host: 'Host name',
  hostHint:
    'The ingress serves the app under this name, with HTTPS. Point its DNS record at an ingress node.',
  memory: 'Memory limit (MiB)',
  secretName: 'Secret name',
  secretNameHint: 'The environment variable that the app reads.',
  secretValue: 'Secret value',
  secretValueHint: 'Stored encrypted in a variable, never in the job.',
  volumePath: 'Volume path',
  volumePathHint: 'A directory in the container whose data outlives it.',
  invalid: {
    name: 'Use up to 50 lowercase letters, digits and hyphens, starting and ending with a letter or digit.',
    image: 'Enter an image, such as nginx:1.27.',
    port: 'Enter a port from 1 to 65535.',
    host: 'Enter a host name such as shop.example.com, without https:// or a path.',
    memory: 'Enter a whole number of at least 16.',
    secretName: 'Use letters, digits and underscores, such as DB_PASSWORD.',
    secretValue: 'Enter the value, or remove the secret’s name.',
    volumePath: 'Enter an absolute path, such as /data.',
  },
  composeFile: 'Generated Compose file',
  deploy: 'Deploy',
  deployed: (job: string): string => `Submitted ${job}`,
  exists: (job: string): string => `Job ${job} already exists. Choose another name.`,
  variableExists: (path: string): string =>
    `Variable ${path} already exists with other values. Choose another job name, or edit or delete the variable.`,
  noNodes: 'No node can run jobs',
  noNodesHint: 'Add a machine, or make a node eligible. Until then, the app stays pending.',
  noDocker: 'No node has Docker',
  noDockerHint:
    'Install and start Docker on a node; Serai detects it by itself. Until then, the app stays pending.',
  noIngress: 'No node runs the ingress',
  noIngressHint:
    'The host name won’t be served. Run serai machine add -ingress for a new or an existing machine.',
  nodesHidden:
    'Your token can’t read nodes (requires node:read), so this page can’t check that one has Docker.',
} as const;

/** UI strings for converting a Docker Compose file in the job editor. */
export const composeStrings = {
  detected: 'This is a Compose file',
  detectedHint: 'Convert it to a job file, review that, and run it as a release of an app.',
  name: 'Job name',
  nameHint: 'Default: the name in the file.',
  hostname: 'Node for volumes',
  differing: (names: string): string => `The cluster has other values for ${names}`,
  differingHint:
    'Run replaces them. A value that was edited in the cluster stays, unless yours has changed since the last release.',
  hostnameHint:
    'Leave it empty for new volumes, or to keep those of an existing app. To use other Docker volumes, enter the output of “hostname” on their node.',
  env: 'Contents of .env',
  envHint: 'Values for ${NAME} in the file, one NAME=value per line.',
  convert: 'Convert to a job',
  converted: 'Converted from a Compose file',
  secrets: (keys: string, path: string): string =>
    `Run saves ${keys} in the variable ${path}, not in the job.`,
  renamed: (path: string): string =>
    `The job was renamed, so it could not read its secrets in ${path}. Go back to the Compose file, and set “Job name” there.`,
  undo: 'Back to the Compose file',
} as const;
