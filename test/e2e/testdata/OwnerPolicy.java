import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** The rules of a platform team: a topic is named after its team, has two replicas in sync, and does not keep its records forever. */
public class OwnerPolicy implements CreateTopicPolicy, AlterConfigPolicy {
  public void validate(CreateTopicPolicy.RequestMetadata request) {
    check(request.topic(), request.configs());
  }

  public void validate(AlterConfigPolicy.RequestMetadata request) {
    check(request.resource().name(), request.configs());
  }

  private void check(String topic, Map<String, String> configs) {
    if (topic.startsWith("__")) return;
    if (!topic.matches("[a-z]+-.*")) throw new PolicyViolationException("the name must begin with that of a team");
    if ("1".equals(configs.get("min.insync.replicas"))) throw new PolicyViolationException("min.insync.replicas must be at least 2");
    boolean isPurged = topic.endsWith("-repartition"); // by Kafka Streams
    if ("-1".equals(configs.get("retention.ms")) && !isPurged) throw new PolicyViolationException("retention.ms must have a limit");
  }

  public void configure(Map<String, ?> configs) {}

  public void close() {}
}
