# SPDX-License-Identifier: GPL-2.0-or-later
# A Sidekiq application. When it is run as a script, it is the producer.
require "sidekiq"
require "./settings"

def record(kind, value)
  File.write("records", format("%.3f %s %s\n", Time.now.to_f, kind, value.split.join(" ")), mode: "a")
end

class Work
  include Sidekiq::Worker

  def perform(job)
    record("done", job)
  end
end

Sidekiq.configure_server do |config|
  config.error_handlers << proc { |error| record("error", "#{error.class}: #{error.message}") }
end

unless Sidekiq.server?
  0.step do |number|
    job = "#{Process.pid}-#{number}"
    begin
      Work.perform_async(job)
      record("accepted", job)
    rescue StandardError => error
      record("error", "#{error.class}: #{error.message}")
    end
    sleep 0.2
  end
end
