// SPDX-License-Identifier: MPL-2.0
// Entry point of the child process that renders the templates of tasks.

import { expandAddressTemplate, systemNetwork } from '#config';
import { serveRenderRequests } from '#template';

serveRenderRequests({ sockaddr: (template) => expandAddressTemplate(template, systemNetwork()) });
