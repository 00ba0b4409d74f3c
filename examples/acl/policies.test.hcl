# What the policies beside this file must allow and must refuse: serai acl policy test examples/acl/policies.test.hcl

test "a deployer" {
  policies = ["deployer-policy.hcl"]
  allow = [
    "submit-job on namespace default",
    "read-logs on namespace default",
    "read-job on namespace production",
    "read on variable app/db of namespace default",
  ]
  deny = [
    "submit-job on namespace production",
    "write on variable app/db of namespace default",
    "read on variable app/db of namespace production",
    "alloc-node-exec on namespace default",
    "write on node",
    "read on operator",
  ]
}

test "who may only look" {
  policies = ["read-only-policy.hcl"]
  allow    = ["read-job on namespace monitoring", "read on operator"]
  deny     = ["read-logs on namespace default", "any capability on namespace production", "management"]
}

test "an auditor" {
  policies = ["auditor-policy.hcl"]
  allow    = ["audit-read on operator", "read-job on namespace production"]
  deny     = ["read on variable app/db of namespace default", "read-logs on namespace default", "write on operator"]
}

# A token with both: what one policy denies, the other can not give back.
test "a deployer of team alpha" {
  policies = ["deployer-policy.hcl", "team-alpha-policy.hcl"]
  allow    = ["submit-job on namespace team-alpha", "submit-job on namespace default"]
  deny     = ["read on node"]
}

# The policy is attached to a job: its tasks also read their own variables.
test "a task of the job web" {
  policies = ["read-only-policy.hcl"]
  workload {
    job = "web"
  }
  allow = ["read on variable nomad/jobs/web"]
  deny  = ["read on variable nomad/jobs/web-admin", "write on variable nomad/jobs/web"]
}
