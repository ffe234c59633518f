import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;

/**
 * Refuses two configs once the file of the property "armed" exists, and adds each refusal to that file. The topic has cleanup.policy=delete then.
 * A policy cannot tell a change from a validation or a creation, so one that is armed from the start would refuse to create the topic.
 */
public class StrictPolicy implements AlterConfigPolicy {
  private final Path armed = Path.of(System.getProperty("armed"));
  private String policy = "delete";

  public synchronized void validate(RequestMetadata request) {
    if (!Files.exists(armed)) return;
    String next = request.configs().get("cleanup.policy");
    if (next != null && next.contains(",") && policy.equals("delete")) refuse("set compact first");
    if ("5000000".equals(request.configs().get("retention.ms"))) refuse("the retention is too short");
    if (next != null) policy = next;
  }

  private void refuse(String why) {
    try {
      Files.writeString(armed, why + "\n", StandardOpenOption.APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    throw new PolicyViolationException(why);
  }

  public void configure(Map<String, ?> configs) {}

  public void close() {}
}
