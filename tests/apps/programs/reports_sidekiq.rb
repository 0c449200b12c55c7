# SPDX-License-Identifier: GPL-2.0-or-later
# The Sidekiq jobs of test_public_reports.py. When it is run as a script, it enqueues five of them.
require "sidekiq"
require "./settings"

# The job fails at the moment at which the primary goes away, so its retry is saved during the outage.
class FailsInOutage
  include Sidekiq::Worker

  def perform
    connection = Redis.new(Sidekiq.redis { |redis| redis._client.options }.merge(reconnect_attempts: 0, read_timeout: 0))
    connection.ping
    File.write("records", format("%.3f started %s\n", Time.now.to_f, jid), mode: "a")
    connection.call(:blpop, "never", 0)
  end
end

unless Sidekiq.server?
  5.times { FailsInOutage.perform_async }
  sleep
end
