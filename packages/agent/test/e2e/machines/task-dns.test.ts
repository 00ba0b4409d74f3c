// SPDX-License-Identifier: MPL-2.0
// A task on a bridge network discovers services by name, as the catalog guide describes: the agent listens on port 53
// of an address that tasks can reach, and the group sets it as its DNS server.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { GuideMachine } from './stage/guide.ts';
import { skipWithoutMachines } from './stage/machine.ts';

const plugins = '/usr/lib/cni';
const skip =
  skipWithoutMachines() ||
  (!existsSync(`${plugins}/bridge`) && 'needs CNI plugins (Debian: containernetworking-plugins)');

const env = { NOMAD_ADDR: 'http://10.77.1.1:4646' };

const config = (directory: string): string => `
data_dir  = "${directory}/data"
bind_addr = "10.77.1.1"
server {
  enabled          = true
  bootstrap_expect = 1
}
client {
  enabled  = true
  cni_path = "${plugins}"
}
catalog {
  enabled = true
  addresses {
    dns = "10.77.1.1"
  }
  ports {
    dns = 53
  }
}
`;

/** The first task provides a service, and the second looks up its name until it resolves. */
const job = `
job "shop" {
  group "web" {
    network {
      mode = "bridge"
      port "http" {}
    }
    service {
      name     = "shop"
      port     = "http"
      provider = "consul"
    }
    task "web" {
      driver = "exec"
      config {
        command = "sleep"
        args    = ["600"]
      }
      resources {
        memory = 32
      }
    }
  }
  group "user" {
    network {
      mode = "bridge"
      dns {
        servers = ["10.77.1.1"]
      }
    }
    task "ask" {
      driver = "exec"
      config {
        command = "sh"
        args    = ["-c", "until getent hosts shop.service.consul; do sleep 0.3; done; sleep 600"]
      }
      resources {
        memory = 32
      }
    }
  }
}
`;

test('a task on a bridge network resolves a service by name', { skip }, async (t) => {
  const guide = await GuideMachine.boot(t);
  guide.file('agent.hcl', config(guide.directory));
  guide.file('shop.nomad.hcl', job);
  await guide.agent('agent.hcl');
  await eventually('the node is ready', waitTimeoutMs, async () =>
    / ready$/m.test(guide.shell('nomad node status', env).stdout) ? true : undefined,
  );
  guide.ok('nomad job run -detach shop.nomad.hcl', env);
  const said = await eventually('the task has found it', waitTimeoutMs, async () => {
    const { stdout } = guide.shell('nomad alloc logs -job -task ask shop', env);
    return stdout.includes('shop.service.consul') ? stdout : undefined;
  });
  assert.match(said, /^10\.77\.1\.1 +shop\.service\.consul/m);
  guide.ok('nomad job stop shop', env);
});
