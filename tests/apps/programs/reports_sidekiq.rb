# SPDX-License-Identifier: GPL-2.0-or-later
# The Sidekiq jobs of test_public_reports.py. When it is run as a script, it enqueues five of them.
require "sidekiq"
require "./settings"

# The job fails at the moment at which the primary goes away, so its retry is saved during the outage.
class FailsInOutage
  include Sidekiq::Worker

  # Returns a connection that does not reconnect. Sidekiq 6 uses redis-rb, and Sidekiq 7 uses redis-client.
  def connect
    if Sidekiq::VERSION.to_i < 7
      Redis.new(Sidekiq.redis { |redis| redis._client.options }.merge(reconnect_attempts: 0, read_timeout: 0))
    else
      config = Sidekiq.redis(&:config)
      RedisClient.new(host: config.host, port: config.port, password: config.password, read_timeout: 3600)
    end
  end

  def perform
    connection = connect
    connection.call(:ping)
    File.write("records", format("%.3f started %s\n", Time.now.to_f, jid), mode: "a")
    connection.call(:blpop, "never", 0)
  end
end

unless Sidekiq.server?
  5.times { FailsInOutage.perform_async }
  sleep
end
