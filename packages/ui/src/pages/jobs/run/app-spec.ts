// SPDX-License-Identifier: MPL-2.0
// Validates the form that deploys an app, and generates its job file. Pure.

/** The fields of the web UI's form that deploys a container image, as typed. */
export interface AppForm {
  readonly name: string;
  readonly image: string;
  readonly port: string;
  readonly checkPath: string;
  readonly host: string;
  readonly memory: string;
  readonly secretName: string;
  readonly secretValue: string;
  readonly volumePath: string;
  readonly volumeOwner: string;
}

/** The initial values of the web UI's form that deploys a container image. */
export const emptyAppForm: AppForm = {
  name: '',
  image: '',
  port: '80',
  checkPath: '/',
  host: '',
  memory: '256',
  secretName: '',
  secretValue: '',
  volumePath: '',
  volumeOwner: '',
};

const isWhole = (text: string, least: number, most: number): boolean =>
  /^(0|[1-9]\d*)$/.test(text) && Number(text) >= least && Number(text) <= most;
const isLabel = (text: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(text);

/** Returns the invalid fields of the form that deploys an app. No valid value needs escaping in a job file. */
export function invalidAppFields(form: AppForm): (keyof AppForm)[] {
  const isValid: Record<keyof AppForm, boolean> = {
    name: isLabel(form.name) && form.name.length <= 50,
    image: /^\w[\w.:/@-]*$/.test(form.image),
    port: isWhole(form.port, 1, 65_535),
    checkPath: /^(\/[\w./?=&~-]*)?$/.test(form.checkPath),
    host: form.host === '' || form.host.toLowerCase().split('.').every(isLabel),
    memory: isWhole(form.memory, 16, 2 ** 24),
    secretName: /^[A-Za-z_]\w*$/.test(form.secretName) || form.secretName + form.secretValue === '',
    secretValue: form.secretValue !== '' || form.secretName === '',
    volumePath: /^\/[\w./-]+$/.test(form.volumePath) || form.volumePath + form.volumeOwner === '',
    volumeOwner: form.volumeOwner === '' || isWhole(form.volumeOwner, 0, 2 ** 31),
  };
  return (Object.keys(isValid) as (keyof AppForm)[]).filter((field) => !isValid[field]);
}

/** Returns the path of the variable that holds the secret of an app from the web UI's form. Its tasks may read it. */
export const appVariablePath = ({ name }: AppForm): string => `nomad/jobs/${name}`;
/** An app from the web UI's form, with the namespace that it is deployed to. */
export type NamespacedApp = AppForm & { readonly namespace: string };

/** Returns the name of the host volume of an app from the web UI's form. A node's volume names span all namespaces. */
export const appVolumeName = ({ name, namespace }: NamespacedApp): string =>
  namespace === 'default' ? `${name}-data` : `${namespace}--${name}-data`;

/** Generates the job file for the form that deploys an app. It names the secret, but never holds its value. */
export function appJobFile(form: NamespacedApp): string {
  const { name, image, port, checkPath, host, memory, secretName, volumePath } = form;
  const tags = `
      tags     = ["ingress.host=${host.toLowerCase()}"]`;
  // Without a host name, a published port is the only way to the app.
  const mode = `
      mode = "cluster"
`;
  const check = checkPath === '' ? '"tcp"' : `"http"\n        path     = "${checkPath}"`;
  const volume = `

    volume "data" {
      type   = "host"
      source = "${appVolumeName(form)}"
    }`;
  const mount = `

      volume_mount {
        volume      = "data"
        destination = "${volumePath}"
      }`;
  const secret = `

      template {
        destination          = "secrets/env"
        env                  = true
        error_on_missing_key = true
        data                 = <<-EOT
          {{ with nomadVar "${appVariablePath(form)}" }}
          ${secretName}={{ .${appSecretKey(form)}.Value | toJSON }}
          {{ end }}
        EOT
      }`;
  return `job "${name}" {
  group "app" {
    network {${host === '' ? '' : mode}
      port "http" { to = ${port} }
    }

    service {
      name     = "${name}"
      provider = "nomad"
      port     = "http"${host === '' ? '' : tags}

      check {
        type     = ${check}
        interval = "5s"
        timeout  = "2s"
      }
    }${volumePath === '' ? '' : volume}

    task "app" {
      driver = "docker"

      config {
        image = "${image}"
        ports = ["http"]
      }${volumePath === '' ? '' : mount}${secretName === '' ? '' : secret}

      resources {
        cpu    = 100
        memory = ${memory}
      }
    }
  }
}
`;
}

/** Returns the variable item that holds an app's secret. It is lowercase, because `.Keys` is a method in templates. */
export const appSecretKey = ({ secretName }: AppForm): string => secretName.toLowerCase();
