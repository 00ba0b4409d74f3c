// SPDX-License-Identifier: MPL-2.0
// Policies that come with the program. `sentinel apply -builtin` stores one of them as a policy like any other, which
// everybody can read and change.

export interface BuiltinPolicy {
  readonly description: string;
  readonly text: string;
}

/** For each task of the job. */
const eachTask = (condition: string): string => `main = rule {
  all job.task_groups as group {
    all group.tasks as task {
      ${condition}
    }
  }
}
`;

export const builtinPolicies: Readonly<Record<string, BuiltinPolicy>> = {
  'no-privileged': {
    description: 'No container may have the rights of its machine',
    text: `# privileged containers are as good as root on their machine; drivers also take a string, which may be a variable
${eachTask('string(task.config.privileged else false) matches "(?i)^(false|f|0|)$"')}`,
  },
  'image-digests': {
    description: 'Images are named by their digest, so that nobody can exchange them',
    text: `# name@sha256:… is one image for ever, a tag is not
${eachTask('task.config.image is not defined or task.config.image matches "@sha256:[0-9a-f]{64}$"')}`,
  },
  'image-registries': {
    description: 'Images come from the registries that are listed',
    text: `import "strings"

param registries default ["docker.io"]

# a name without a registry is one of docker.io
registry_of = func(image) {
  parts = strings.split(image, "/")
  # a variable is only resolved on the node, and could name any registry
  if parts[0] contains "\${" {
    return "unknown"
  }
  if length(parts) > 1 and (parts[0] matches "[.:]" or parts[0] is "localhost") {
    return parts[0]
  }
  return "docker.io"
}

# an image that is loaded from an archive comes from no registry
${eachTask(`task.config.image is not defined or
        (registry_of(task.config.image) in registries and (task.config.load else "") is "")`)}`,
  },
  'no-plain-secrets': {
    description: 'Secrets are not written into the env block of a job',
    text: `# whoever may read the job reads them: use a template with a variable, or Vault
secret_name = "(?i)(passw(or)?d|secret|token|api_?key|private_?key|credential)"

${eachTask(`all task.env as name, value {
        name not matches secret_name or value is "" or value matches "^\\\\$\\\\{" or name matches "(?i)_(file|path|url)$"
      }`)}`,
  },
  'readonly-host-volumes': {
    description: 'Folders of the machines are mounted read-only',
    text: `main = rule {
  all job.task_groups as group {
    all group.volumes as _, volume {
      volume.type is not "host" or volume.read_only
    }
  }
}
`,
  },
};
