import java.io.FileReader;
import java.util.Properties;
import java.util.Scanner;

/**
 * Runs one broker after the other, because a new JVM would cost most of the test's CPU time. A line of the input is the path of a
 * server.properties file to start with, or "stop". Each gets a line as its answer.
 */
public class Brokers {
    public static void main(String[] args) {
        var answers = System.out;
        System.setOut(System.err);
        try {
            var main = Class.forName("kafka.Kafka$");
            var build = main.getDeclaredMethod("buildServer", Properties.class);
            build.setAccessible(true);
            kafka.server.Server server = null;
            for (var lines = new Scanner(System.in); lines.hasNextLine(); answers.println("done")) {
                String line = lines.nextLine();
                if (line.equals("stop")) {
                    server.shutdown();
                    server.awaitShutdown();
                    continue;
                }
                var configs = new Properties();
                try (var file = new FileReader(line)) {
                    configs.load(file);
                }
                server = (kafka.server.Server) build.invoke(main.getField("MODULE$").get(null), configs);
                server.startup();
            }
        } catch (Throwable e) {
            e.printStackTrace();
        }
        Runtime.getRuntime().halt(1);
    }
}
